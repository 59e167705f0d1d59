using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks.Backups;

/// <summary>The API requests with which a stack deployment writes or removes one namespace's backup policies.</summary>
internal sealed class BackupPolicyRequests(NamespaceStep ns)
{
    private readonly List<BackupPolicyStep> _stepsWithWarnings = [];
    private int _sent;

    /// <param name="after">the writes of secrets and services, on which the validation of a policy depends</param>
    public IEnumerable<StackRequest> Writes(IReadOnlyList<StackRequest> after) => ns.Steps.Backups.Select(step =>
        new StackRequest(ns.Run, "update backup-policy", step.Volume, ct => SendAsync(step, ct))
        {
            Subject = $"backup policy {step.Volume}", Body = step.Wanted, Location = step.Location,
            Prerequisites = after,
            OutputLines =
            [
                $"{(step.Before is null ? "Creating" : "Updating")} backup policy {step.Volume}",
                .. step.Differences.Select(line => $"    {line}"),
            ],
        });

    public IEnumerable<StackRequest> Removals() => ns.Steps.RemovedBackups.Select(policy =>
        new StackRequest(
            ns.Run, "remove backup-policy", policy.Volume, ct => ns.Run.Api.RemoveBackupPolicyAsync(policy.Volume, ct))
        {
            Subject = $"removing backup policy {policy.Volume}", Phase = DeploymentPhases.Prune,
            OutputLines = [$"Removing backup policy {policy.Volume}"],
        });

    private async Task SendAsync(BackupPolicyStep step, CancellationToken ct)
    {
        List<string> warnings = [.. await SetAsync(step)];
        if (++_sent < ns.Steps.Backups.Length)
        {
            if (warnings.Count > 0)
                _stepsWithWarnings.Add(step);
            return;
        }
        // A warning compares the policies of all volumes of a task, so it may be wrong until the last policy is stored.
        // Each earlier write that had warnings is therefore repeated now, and only its new warnings are shown.
        foreach (var earlier in _stepsWithWarnings)
            warnings.AddRange(await SetAsync(earlier));
        ServiceUpdateCalls.Warn(ns.Run, [.. warnings.Distinct()]);

        async Task<IReadOnlyList<string>> SetAsync(BackupPolicyStep item) =>
            (await ns.Run.Api.SetBackupPolicyAsync(item.Volume, item.Wanted, ct)).Warnings;
    }
}
