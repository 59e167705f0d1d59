using System.Runtime.CompilerServices;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Volumes;

/// <summary>Adds the claim that a created container's facts have revealed to the stored defaults. Admission sees
/// only an image's name: a private or local image is known once a node has created the container. Pure.</summary>
public static class ReportedClaims
{
    /// <summary>For one service's tasks: the newest task of each revision that has reported a claim.</summary>
    private static readonly ConditionalWeakTable<SortedMap<ServiceTask>, ServiceTask[]> Reporters = [];

    /// <summary>A task that is not prepared, or whose node is outdated, runs the same as its revision's other tasks.
    /// </summary>
    internal static WriterClaim? Of(StateSnapshot state, ServiceTask task) => task.Status.Claim
        ?? Array.Find(ReportersOf(state, task.ServiceId), other => other.Revision == task.Revision)?.Status.Claim;

    /// <summary>The claim that tasks of the spec are expected to report, by a task of that service.</summary>
    public static WriterClaim? Of(StateSnapshot state, ServiceId service, ServiceSpec spec) =>
        ReportersOf(state, service).FirstOrDefault(
            task => CopiedClaims.RunSameProgram(state.SpecOf(task).Template.Container, spec.Template.Container))
        ?.Status.Claim;

    public static ResolvedDefaults AddTo(ResolvedDefaults defaults, ServiceSpec spec, WriterClaim? reported)
    {
        if (reported is null)
            return defaults;
        var hasData = reported.Target.Length > 0 && SingleWriter.MountsOf(spec.Template, reported).Any();
        if (reported.Server == DatabaseKind.None && (!hasData || spec.Mode.IsJob)) // a tool, such as a backup
            return defaults;
        var claims = defaults.Claims;
        if (!claims.Any(claim => claim.Target.Length == 0))
            claims = claims.Insert(0, new() { Scope = ClaimScope.Replica });
        if (hasData && !claims.Any(IsCoveredBy))
            claims = claims.RemoveAll(claim => HasSameTarget(claim) && claim.Scope == ClaimScope.Service).Add(reported);
        // An image with a database's name is known at admission, which gives its replicas a copy per node.
        if (reported.Target.Length == 0 && defaults.Claims.IsEmpty
            && RevisionDefaults.DataOf(spec, defaults) is { ServersFailOver: false } data)
            claims = claims.AddRange(LikelyDataOf(spec.Template.Container, data).Select(
                mount => reported with { Target = mount.Target, Scope = ClaimScope.Service }));
        if (reported.IsOnSharedFileSystem)
            claims = ImmutableArray.CreateRange(
                claims, claim => HasSameTarget(claim) ? claim with { IsOnSharedFileSystem = true } : claim);
        return defaults with { Claims = claims };

        bool HasSameTarget(WriterClaim claim) =>
            claim.Container.Length == 0 && MountSources.Normalize(claim.Target) == reported.Target;

        bool IsCoveredBy(WriterClaim claim) => HasSameTarget(claim) && claim.CopiedFrom.Length == 0
            && (reported.Server == DatabaseKind.None || (claim.Server, claim.Path) == (reported.Server, reported.Path));
    }

    /// <summary>For a server whose directory is unknown. Other bind mounts often hold only its configuration.</summary>
    private static IEnumerable<Mount> LikelyDataOf(ContainerSpec container, DataValues data)
    {
        var mounts = WritableMounts.Of(container).ToList();
        if (mounts.FindAll(mount => data.Find(mount)?.Content == MountContent.ServerData) is [_, ..] usual)
            return usual;
        return mounts.Exists(VolumeMounts.IsPerSlot) ? [] : mounts.Where(VolumeMounts.IsLocal);
    }

    private static ServiceTask[] ReportersOf(StateSnapshot state, ServiceId service) => Reporters.GetValue(
        state.AllNamespaces.TasksOf(service),
        tasks =>
        [
            .. tasks.Values.Where(task => task.Status.Claim is not null)
                .OrderByDescending(task => task.Meta.CreatedAt).DistinctBy(task => task.Revision),
        ]);
}
