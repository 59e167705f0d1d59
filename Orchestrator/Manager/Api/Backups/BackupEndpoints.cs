using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Backups;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Leader.Backups;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>The API for backups of volumes and of the cluster state. The latter need a cluster-wide role.</summary>
/// <remarks>A run is one backup or restore. A volume name may be a template for one volume per replica.</remarks>
internal sealed class BackupEndpoints(ApiContext context)
{
    public const string Kind = "volume-backup";

    private const string Volumes = "/swarmnet/v1/volume-backups";

    /// <summary>Limits concurrent snapshot listings, because each one starts a restic process on a node.</summary>
    private const int MaxListings = 8;

    private int _listings;

    /// <param name="name">the name of a <see cref="BackupSubject"/></param>
    private delegate Task Handler(HttpContext http, ManagerContext manager, string name);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Volumes, ListAsync).Requires(Verb.Read, Kind);
        routes.MapPost($"{Volumes}/{{name}}/restore", Named(RestoreAsync)).Requires(Verb.Update, Kind).AllowsDryRun();
        Map(routes, $"{Volumes}/{{name}}", verb => new(verb, Kind));
        Map(routes, "/swarmnet/v1/cluster-backup", _ => new(Verb.Create, "backup"));
    }

    private void Map(IEndpointRouteBuilder routes, string path, Func<Verb, Permission> permission)
    {
        routes.MapGet(path, Named(InspectAsync)).WithMetadata(permission(Verb.Read));
        routes.MapPost(path, Named(SetPolicyAsync)).WithMetadata(permission(Verb.Update));
        routes.MapDelete(path, Named(RemovePolicyAsync)).WithMetadata(permission(Verb.Delete));
        routes.MapGet($"{path}/runs", Named(ListRunsAsync)).WithMetadata(permission(Verb.Read));
        routes.MapPost($"{path}/runs", Named(Start(acceptsData: false))).WithMetadata(permission(Verb.Create))
            .AllowsDryRun();
        // Confirms that replaced data supersedes the older snapshots, and that a vanished repository may be created.
        routes.MapPost($"{path}/accept", Named(Start(acceptsData: true))).WithMetadata(permission(Verb.Create));
        routes.MapPost($"{path}/cancel", Named(CancelAsync)).WithMetadata(permission(Verb.Update));
        routes.MapPost($"{path}/snapshots", Named(ListSnapshotsAsync)).OnlyReads().WithMetadata(permission(Verb.Read));
    }

    /// <summary>Passes the route's volume name to the handler, and records it for the audit log.</summary>
    private RequestDelegate Named(Handler handler) => http =>
    {
        var manager = context.RequireManager(http);
        var name = SlotTemplates.Normalize(http.RouteText("name"));
        manager.Audit?.Name = Wire.OrNull(name);
        return handler(http, manager, name);
    };

    private static Task RespondAsync(
        HttpContext http, StateSnapshot state, IEnumerable<BackupRun> runs, IEnumerable<string> warnings) =>
        Respond.JsonAsync(http, new BackupResponseDto
        {
            Runs = [.. runs.Select(run => BackupMapper.ToDto(run, state))], Warnings = [.. warnings],
        }, VolumeBackupJson.Wire.BackupResponseDto);

    private Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var policies = BackupMapper.PoliciesIn(manager.State, manager.Time.GetUtcNow())
            .Select(policy => VariableValues.ShownTo(manager.Caller, policy));
        return Respond.JsonAsync(http, [.. policies], VolumeBackupJson.Wire.IReadOnlyListBackupPolicyDto);
    }

    private static Task InspectAsync(HttpContext http, ManagerContext manager, string name)
    {
        var subject = new BackupSubject(manager.State, manager.Namespace, name);
        var policy = VariableValues.ShownTo(
            manager.Caller, BackupMapper.ToDto(subject.Policy, subject.Catalog, manager.Time.GetUtcNow()));
        if (subject.LastCheck is { } check)
            policy.LastCheck = new() { Time = check.At, Error = Wire.OrNull(check.Error) };
        return Respond.JsonAsync(http, policy, VolumeBackupJson.Wire.BackupPolicyDto);
    }

    private static async Task SetPolicyAsync(HttpContext http, ManagerContext manager, string name)
    {
        var dto = await RequestBody.ReadAsync(http, VolumeBackupJson.Wire.BackupPolicyDto);
        var earlier = new BackupCatalog(manager.State).PolicyOf(manager.Namespace, name)?.Settings;
        await BackupWrites.SetPolicyAsync(manager, name, dto, http.RequestAborted);
        var latest = manager.State;
        var policy = new BackupSubject(latest, manager.Namespace, name).Policy;
        var warnings = await BackupDiagnosis.WarningsAsync(manager, latest, policy, http.RequestAborted);
        if (policy.Stack.Length > 0 && dto.Stack != policy.Stack)
            warnings = warnings.Append(
                $"stack {policy.Stack} declares this policy, and its next deployment reverts the change");
        if (earlier is not null && policy.Stack.Length == 0)
            warnings = warnings.Concat(WarningsOfChange(earlier, policy));
        await RespondAsync(http, latest, [], warnings);
    }

    private static IEnumerable<string> WarningsOfChange(BackupSettings earlier, BackupPolicy policy)
    {
        var settings = policy.Settings;
        if (earlier.Repository.Location != settings.Repository.Location)
            yield return "the existing backups stay in the earlier repository, where a restore does not look: back up "
                + $"now with swarmnet volume backup {BackupCatalog.Arguments(policy.Namespace, policy.Volume)}";
        if (!settings.RestoreCommand.IsEmpty && settings.RestoreCommand.SequenceEqual(earlier.RestoreCommand)
            && !settings.Command.SequenceEqual(earlier.Command))
            yield return "the restore command is unchanged: check that it loads the new dump into the right database";
    }

    private static Task RemovePolicyAsync(HttpContext http, ManagerContext manager, string name) => BackupWrites
        .RemovePolicyAsync(manager, name, http.RequestAborted).ThenEmptyAsync(http, StatusCodes.Status204NoContent);

    private static Task CancelAsync(HttpContext http, ManagerContext manager, string name) =>
        manager.CommitAndRespondAsync(
            http, state => new BackupWrites(manager, state, name).Cancel(), StatusCodes.Status204NoContent);

    private static Task ListRunsAsync(HttpContext http, ManagerContext manager, string name)
    {
        var state = manager.State;
        var runs = new BackupSubject(state, manager.Namespace, name).Runs.Select(run => BackupMapper.ToDto(run, state));
        return Respond.JsonAsync(http, [.. runs], VolumeBackupJson.Wire.IReadOnlyListBackupRunDto);
    }

    private static Handler Start(bool acceptsData) => async (http, manager, name) =>
    {
        BackupRun[] runs = [];
        await manager.CommitAsync(state =>
        {
            var writes = new BackupWrites(manager, state, name);
            runs = writes.Start(acceptsData);
            // Updating the policy makes this request conflict with a concurrent scheduled run or another request.
            return runs.Where(run => run.Meta.Version == 0).Select(Change.Create).Prepend(Change.Update(writes.Policy));
        }, http.RequestAborted);
        var latest = manager.State;
        await RespondAsync(http, latest, runs, BackupCoverage.WarningsOf(
            latest, manager.Namespace, runs.Where(run => !run.IsCluster).Select(run => run.Volume)));
    };

    private static async Task RestoreAsync(HttpContext http, ManagerContext manager, string name)
    {
        var dto = await RequestBody.ReadAsync(http, VolumeBackupJson.Wire.VolumeRestoreDto);
        BackupRun run = null!;
        await manager.CommitAsync(
            state => [Change.Create(run = new RestoreRequest(manager, state, name, dto).ToRun())], http.RequestAborted);
        var latest = manager.State;
        manager.Audit?.Name = string.Join(", ", RestoreEffects.SiblingsOf(latest, run).Prepend(name));
        if (run.ForeignNamespace.Length > 0)
            AuditCopy(http, manager, run);
        await RespondAsync(http, latest, [run], RestoreEffects.WarningsOf(latest, run));
    }

    /// <summary>The source's namespace gets an entry too, because its data leaves it.</summary>
    private static void AuditCopy(HttpContext http, ManagerContext manager, BackupRun run)
    {
        manager.Audit?.Name = $"{run.Volume} from {run.QualifiedSource}";
        manager.Audit?.Parts.Add(new(
            new(Verb.Update, Kind), run.ForeignNamespace, $"{run.Source} to {manager.Caller.Namespace}/{run.Volume}",
            $"{http.Request.Method} {http.Request.Path.Value}"));
    }

    /// <summary>Runs restic on a node.</summary>
    private async Task ListSnapshotsAsync(HttpContext http, ManagerContext manager, string name)
    {
        var state = manager.State;
        var query = await RequestBody.ReadAsync(http, VolumeBackupJson.Wire.SnapshotQueryDto);
        var (ns, repository) = AuthorizeListing(manager, state, name, query);
        var node = query.Node is { Length: > 0 } given
            ? Lookups.Node(state, given)
            : DefaultNode(state, ns, name, repository);
        var request = new ResticStreamRequest
        {
            Operation = ResticOperation.List, Host = SnapshotNames.HostOf(ns, name), StallLimit = StepPlan.ListTimeout,
        };
        try
        {
            if (Interlocked.Increment(ref _listings) > MaxListings)
                throw ApiException.Unavailable("too many snapshot listings are in progress: try again");
            var send = new ResticExchange(manager.Streams, manager.Time).TrySender(node.Id);
            var result = await new RepositoryClient(state, ns, node.Id, send)
                .RunAsync(repository, request, http.RequestAborted);
            if (result.Error.Length > 0)
                throw ApiException.Conflict($"node {node.Description.Hostname}: {BackupWorker.Sanitize(result.Error)}");
            var snapshots = BackupMapper.ToDto(state, ns, name, result.Snapshots);
            await Respond.JsonAsync(http, snapshots, VolumeBackupJson.Wire.IReadOnlyListVolumeSnapshotDto);
        }
        finally
        {
            Interlocked.Decrement(ref _listings);
        }
    }

    /// <returns>the request's repository, or else the policy's, and the namespace that has its secrets</returns>
    private static (string Namespace, BackupRepository Repository) AuthorizeListing(
        ManagerContext manager, StateSnapshot state, string name, SnapshotQueryDto query)
    {
        var subject = new BackupSubject(state, manager.Namespace, name);
        if (!subject.IsCluster && (query.Repository is not null || query.Node is not null))
            manager.Require(new(Verb.Create, Kind), "the request decides where the repository's secrets are sent");
        var (ns, repository) = query.Repository is { } given
            ? (manager.Namespace, BackupAuthorization.Repository(manager, state, BackupRequests.Repository(given)))
            : (subject.Policy.Namespace, subject.Policy.Settings.Repository);
        if (!subject.IsCluster)
            BackupRequests.VolumeName(ns, name);
        return (ns, repository);
    }

    /// <summary>Picks a node with a copy of the volume, or else this manager, which already has the secrets.</summary>
    private Node DefaultNode(StateSnapshot state, string ns, string name, BackupRepository repository)
    {
        var copies = BackupCatalog.ActiveCopies(state, ns, name);
        if (BackupPolicy.IsTemplate(name))
        {
            if (ReplicaRun.LastResticNode(state, ns, name, repository) is { } last)
                return state.Node(last)!; // a repository in a local directory is on the node of the last backup
            copies = [.. BackupCatalog.CopiesMatching(state, ns, name)];
        }
        var volumeNode = copies.Select(copy => state.Node(copy.NodeId)).FirstOrDefault(node => node?.IsReady == true);
        return volumeNode ?? state.Node(context.Node.Status.NodeId)
            ?? throw ApiException.Unavailable("this manager is not ready: choose a node with --node");
    }
}
