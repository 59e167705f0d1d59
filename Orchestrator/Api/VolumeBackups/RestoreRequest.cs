using Orchestrator.Allocation.Volumes;
using Orchestrator.Api.Common;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Services;
using Orchestrator.Api.Volumes;
using Orchestrator.Model;
using Orchestrator.Orchestration.Backups;
using Orchestrator.Scheduling;
using Orchestrator.Security.Access;
using Orchestrator.Store;

namespace Orchestrator.Api.VolumeBackups;

/// <summary>Checks a request to restore a volume. One instance for each decision.</summary>
internal sealed class RestoreRequest(ManagerContext manager, StateSnapshot state, string name, VolumeRestoreDto dto)
{
    /// <summary>Unfinished restores in each namespace.</summary>
    private const int MaxRestores = 16;

    private readonly Volume[] _copies = BackupCatalog.ActiveCopies(state, manager.Namespace, name);

    private IEnumerable<ServiceTask> Users => _copies.SelectMany(new VolumeView(state).UsersOf);

    public BackupRun ToRun()
    {
        manager.Require(new(Verb.Update, "volume"), "a restore replaces the volume's data");
        // The tasks may execute what the snapshot holds.
        foreach (var task in Users)
            ServicePrivileges.RequireToEnter(manager, state, task);
        var open = state.All(StoredKinds.BackupRuns).Values.Where(run => run is { IsRestore: true, IsOver: false });
        if (open.Any(run => run.Volume == name))
            throw ApiException.Conflict($"volume {name} is already being restored", ErrorCodes.InUse);
        if (open.Count() >= MaxRestores)
            throw ApiException.Conflict($"{MaxRestores} restores are in progress: wait for one of them");
        if (_copies.Length > 1)
            throw ApiException.Conflict(RunTransitions.SeveralCopies(name));
        var source = dto.From is { } from ? BackupRequests.VolumeName(manager.Namespace, from, false) : name;
        var (writes, command) = (new BackupWrites(manager, state, source), BackupRequests.Command(dto.Command));
        if (dto.Repository is not null)
            manager.Require(new(Verb.Create, "volume-backup"), "the request names a repository");
        var now = manager.Time.GetUtcNow();
        var run = new BackupRun
        {
            Id = manager.Ids.Next(), Meta = ObjectMeta.New(now), PhaseStartedAt = now, Namespace = manager.Namespace,
            Volume = name, Source = source, Snapshot = BackupRequests.Snapshot(dto.Snapshot),
            Settings = new BackupSettings
            {
                Repository = dto.Repository is null
                    ? writes.Policy.Settings.Repository
                    : writes.Admit(BackupRequests.Repository(dto.Repository)),
                Command = command,
                CommandAccess = command.IsEmpty ? []
                    : CommandAuthorization.Authorize(manager, state, other => other == name),
                MaxDowntime = BackupRequests.DefaultDowntime,
            },
        };
        BackupRequests.VolumeName(manager.Namespace, name, allowsTemplate: false);
        if (command.IsEmpty)
            return run with { NodeId = Target().Id };
        if (dto.Node is not null)
            throw ApiException.Bad("a dump is restored in the volume's running task, so --node does not apply");
        CommandTargets.Find(state, run, _copies.FirstOrDefault() ?? throw VolumeView.NotFound(name));
        return run;
    }

    /// <summary>A task needs all its volumes on one node.</summary>
    public IEnumerable<string> WarningsOf(BackupRun run) => run.NodeId is not { } node ? [] : Users
        .SelectMany(task => VolumeMounts.Of(state, task)).Select(mount => EngineNames.Plain(mount.Name)).Distinct()
        .Where(other => other != name).SelectMany(other => BackupCatalog.ActiveCopies(state, run.Namespace, other))
        .Where(copy => copy.IsBound && copy.NodeId != node)
        .Select(copy => $"the same tasks mount volume {copy.PlainName} on node {copy.Hostname}, and will wait until "
            + "both volumes are on one node: restore or move that one too");

    private Node Target()
    {
        var usable = state.Nodes.Values.Where(node => ProblemOf(node) is null).Take(2).ToArray();
        var target = dto.Node is { } given
            ? Lookups.Node(state, given.Length > 0 ? given : throw ApiException.Bad("the node is empty"))
            : _copies.Select(copy => state.Node(copy.NodeId)).FirstOrDefault(node => node is { IsReady: true })
                ?? (usable is [var only] ? only : throw ApiException.Bad(
                    $"volume {name} is on no available node: choose the node for the restored copy with --node"));
        return ProblemOf(target) is { } problem ? throw ApiException.Conflict(problem) : target;
    }

    private string? ProblemOf(Node node)
    {
        var host = node.Description.Hostname;
        return RunTransitions.ProblemOf(node, host)
            ?? (!node.IsReady ? $"node {host} is not ready"
            : node.Spec.Availability == Availability.Drain ? $"node {host} is drained: choose another one with --node"
            : !node.Description.Abilities.HasFlag(AgentAbilities.Volumes) ? $"the runtime of node {host} has no volumes"
            : Users.Select(state.SpecOf).FirstOrDefault(spec => !PlacementFit.Allows(node, spec)) is { } excluded
                ? $"the constraints of service {excluded.Name} exclude node {host}: change them, or choose another node"
            : null);
    }
}
