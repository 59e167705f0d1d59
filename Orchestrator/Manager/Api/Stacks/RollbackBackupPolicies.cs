using Orchestrator.Control.Backups;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Backups;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Plans the rollback of a stack's volume backup policies. Pure.</summary>
internal sealed class RollbackBackupPolicies(StateSnapshot state, StackRevision revision, RollbackDraft draft)
{
    /// <summary>Call it after the changes to services have been planned.</summary>
    public void AddAll()
    {
        foreach (var recorded in revision.BackupPolicies)
            Restore(recorded);
        RemoveLaterPolicies();
    }

    /// <summary>Keeps the repository's current credentials, which may have been rotated, and its snapshots.</summary>
    public static RecordedBackupPolicy Resolve(StateSnapshot state, StackRevision revision, RecordedBackupPolicy policy)
    {
        var current = state.BackupPolicyNamed(revision.Namespace, policy.Volume)?.Settings;
        if (current is null || current.Repository.Location != policy.Settings.Repository.Location)
            return policy;
        var retention = Longer(policy.Settings.Retention, current.Retention);
        return policy with
        {
            Settings = policy.Settings with { Repository = current.Repository, Retention = retention },
        };
    }

    private static BackupRetention Longer(BackupRetention one, BackupRetention other) => one.KeepsAll || other.KeepsAll
        ? new()
        : new()
        {
            Last = Math.Max(one.Last, other.Last), Hourly = Math.Max(one.Hourly, other.Hourly),
            Daily = Math.Max(one.Daily, other.Daily), Weekly = Math.Max(one.Weekly, other.Weekly),
            Monthly = Math.Max(one.Monthly, other.Monthly),
        };

    private void Restore(RecordedBackupPolicy recorded)
    {
        var volume = recorded.Volume;
        if (state.BackupPolicyNamed(revision.Namespace, volume) is not { } current)
            draft.Restore(StackChangeDto.BackupPolicy, volume, current: null);
        else if (current.Stack != revision.Stack)
            draft.Warn($"the backup policy of volume {volume} is kept: it no longer belongs to the stack");
        else
            Update(current, recorded);
    }

    private void Update(BackupPolicy current, RecordedBackupPolicy recorded)
    {
        var (volume, resolved) = (recorded.Volume, Resolve(state, revision, recorded));
        if (resolved.Settings.Retention != recorded.Settings.Retention)
            draft.Warn($"volume {volume} keeps its longer retention, so that the rollback deletes no snapshots");
        if (Canonical.Same(RecordedBackupPolicy.Of(current).Comparable(), resolved.Comparable()))
            return;
        draft.Restore(StackChangeDto.BackupPolicy, volume, current);
        if (DtoOf(current).MoveWarning(recorded.Settings.Repository.Location) is { } moved)
            draft.Warn(moved);
    }

    /// <summary>Removes the policies added after the revision, unless they protect data that outlives it.</summary>
    private void RemoveLaterPolicies()
    {
        // A rollback of the application must not end the backups of a volume that stays in use.
        var revertsServices = draft.Changes.Exists(change => change.Kind == StackChangeDto.Service);
        var mounted = revision.Services.SelectMany(service => service.Spec.Template.AllMounts())
            .Select(mount => mount.Source).ToHashSet(StringComparer.Ordinal);
        List<string> removed = [];
        foreach (var policy in new StackObjects(state, revision.Stack).BackupPolicies
            .ExceptBy(revision.BackupPolicies.Select(policy => policy.Volume), policy => policy.Volume))
        {
            var kept = $"the backup policy of volume {policy.Volume} is kept";
            if (policy.IsAdopted)
                draft.Warn($"{kept}: it existed before the stack declared it");
            else if (revertsServices && mounted.Contains(policy.Volume))
                draft.Warn($"{kept}: to end its backups, deploy the stack without it and with --prune");
            else
            {
                draft.Warn(DtoOf(policy).RemovalWarning());
                removed.Add(policy.Volume);
            }
        }
        draft.Remove(StackChangeDto.BackupPolicy, removed, except: []);
    }

    private BackupPolicyDto DtoOf(BackupPolicy policy) =>
        BackupMapper.ToDto(RecordedBackupPolicy.Of(policy), revision.Stack);
}
