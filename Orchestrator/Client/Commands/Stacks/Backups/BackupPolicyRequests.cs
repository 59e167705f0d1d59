using Orchestrator.Client.Commands.Backups;

namespace Orchestrator.Client.Commands.Stacks.Backups;

/// <summary>The API requests with which a stack deployment writes or removes one namespace's backup policies.</summary>
internal sealed class BackupPolicyRequests(NamespaceDeploy ns)
{
    private readonly List<BackupPolicyChange> _changesWithWarnings = [];
    private int _sent;

    /// <param name="after">the writes of secrets and services, on which the validation of a policy depends</param>
    public IEnumerable<StackRequest> Writes(IReadOnlyList<StackRequest> after) => ns.Changes.Backups.Select(change =>
        new StackRequest(ns.Cli, "update backup-policy", change.Volume, ct => SendAsync(change, ct))
        {
            Subject = $"backup policy {change.Volume}", Body = change.Desired, Location = change.Location,
            Prerequisites = after,
            OutputLines =
            [
                $"{(change.Current is null ? "Creating" : "Updating")} backup policy {change.Volume}",
                .. change.Differences.Select(line => $"    {line}"),
            ],
        });

    public IEnumerable<StackRequest> Removals() => ns.Changes.RemovedBackups.Select(policy =>
        new StackRequest(
            ns.Cli, "remove backup-policy", policy.Volume, ct => ns.Cli.Api.RemoveBackupPolicyAsync(policy.Volume, ct))
        {
            Subject = $"removing backup policy {policy.Volume}", Phase = DeploymentPhases.Prune,
            OutputLines = [$"Removing backup policy {policy.Volume}"],
        });

    private async Task SendAsync(BackupPolicyChange change, CancellationToken ct)
    {
        List<string> warnings = [.. await SetAsync(change)];
        if (++_sent < ns.Changes.Backups.Length)
        {
            if (warnings.Count > 0)
                _changesWithWarnings.Add(change);
            return;
        }
        // A warning compares the policies of all volumes of a task, so it may be wrong until the last policy is stored.
        // Each earlier write that had warnings is therefore repeated now, and only its new warnings are shown.
        foreach (var earlier in _changesWithWarnings)
            warnings.AddRange(await SetAsync(earlier));
        ns.Cli.Warn([.. warnings.Distinct()]);

        async Task<IReadOnlyList<string>> SetAsync(BackupPolicyChange item) =>
            (await ns.Cli.Api.SetBackupPolicyAsync(item.Volume, item.Desired, ct)).Warnings;
    }
}
