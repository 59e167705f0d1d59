using Orchestrator.Control.Gateway;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Plans the rollback of a stack's secrets and configs ("files"). Pure.</summary>
/// <param name="services">the recorded specs that the rollback restores</param>
internal sealed class RollbackFiles(
    StateSnapshot state, StackRevision revision, List<ServiceSpec> services, RollbackDraft draft)
{
    /// <returns>the files that get their earlier content</returns>
    /// <exception cref="ApiException">a service needs a file that a user has removed</exception>
    public HashSet<FileId> AddAll()
    {
        var (target, stack) = (new RollbackTarget(state, revision), new StackObjects(state, revision.Stack));
        HashSet<FileId> restored = [];
        foreach (var file in StackRetention.FilesOf(state, revision))
        {
            var (kind, current) = (RollbackTarget.KindOf(file), target.CurrentVersionOf(file));
            if (target.RecordedVersionOf(file) is not { } recorded)
                ReportRemovedVersion(kind, file, current);
            else if (current is not null && ManualRotations.HaveSameContent(current, recorded))
            {
                if (stack.Owns(current) && !current.Labels.SequenceEqual(file.Labels))
                    draft.Restore(kind, file.Name, current); // only the labels differ
            }
            else if (current is Secret secret && ReasonToKeep(secret, file.Name) is { } reason)
                draft.Warn($"secret {file.Name} keeps its present content, {reason}");
            else if (current is Secret { IsManual: true })
                draft.Warn(ManualRotations.Describe(state, current, recorded));
            else
            {
                restored.Add(file.Id);
                draft.Restore(kind, file.Name, current);
            }
        }
        return restored;
    }

    private void ReportRemovedVersion(string kind, RecordedFile file, SecretOrConfig? current)
    {
        if (current is not null)
            draft.Warn($"{kind} {file.Name} keeps its present content: that of revision {revision.Number} was removed");
        else if (services.Exists(spec => SpecReferences.FilesOf(spec).Any(item => item.Id == file.Id)))
            throw ApiException.Missing($"revision {revision.Number} needs {kind} {file.Name}, which was removed: "
                + $"create it again with swarmnet {kind} create {file.Name} FILE");
    }

    /// <returns>null if the secret can be rolled back</returns>
    private string? ReasonToKeep(Secret secret, string name)
    {
        var opensRepository = state.All(StoredKinds.BackupPolicies).Values.Any(
            policy => policy.Settings.Repository.Secrets().Contains(name, StringComparer.OrdinalIgnoreCase));
        if (opensRepository)
            return "which opens a backup repository";
        if (!IsOnlyForGateway(secret))
            return null;
        return "so that no revoked password or replaced certificate returns. To restore it: swarmnet secret rollback "
            + name + Namespaces.Flag(revision.Namespace);
    }

    /// <summary>Whether the secret is a password file or certificate of the gateway, and no task reads it.</summary>
    private bool IsOnlyForGateway(Secret secret)
    {
        var recordedHosts = HostsOf(services.Where(spec => GatewayOptions.SecretsOf(spec).Contains(secret.Name)));
        var isReadByTasks = services.Exists(spec => spec.Template.AllSecrets().Any(file => file.Name == secret.Name));
        if (recordedHosts.Count == 0 || isReadByTasks)
            return false;
        if (services.Exists(spec => GatewayOptions.PasswordFilesOf(spec.Labels).Contains(secret.Name)))
            return true;
        // A certificate can stay only if it now serves all the hosts that it served in the revision.
        return recordedHosts.IsSubsetOf(HostsOf(DomainSecrets.UsersOf(state, secret).Select(user => user.Spec)));
    }

    private static HashSet<string> HostsOf(IEnumerable<ServiceSpec> specs) =>
        [.. specs.SelectMany(spec => GatewayOptions.RoutesOf(spec)).Select(route => route.Host)];
}
