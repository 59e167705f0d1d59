using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Warns that two tasks can write to the same files. Pure.</summary>
internal static class MultiWriterWarnings
{
    /// <summary>Warns about a task and its replacement.</summary>
    public static IEnumerable<string> Of(StateSnapshot state, ServiceSpec spec)
    {
        if (spec.Mode.IsJob || WritableMounts.Of(spec.Template).FirstOrDefault(IsSharedData) is not { } mount)
            yield break;
        var defaults = DefaultsAdmission.Expected(state, spec);
        var claims = SingleWriter.ClaimsOf(spec, defaults);
        var isDeclared = ServiceOptions.SingleWriter.IsSet(spec);
        mount = claims.SelectMany(claim => SingleWriter.MountsOf(spec.Template, claim)).FirstOrDefault(IsSharedData)
            ?? mount;
        var prefix = spec.Name.Length == 0 ? "" : $"{spec.Name}: ";
        var data = $"{(mount.Type == MountType.Bind ? "path" : "volume")} {mount.Source}";
        var writer = isDeclared ? "task" : "database server";
        var values = defaults.Data ?? (state.ServiceNamed(spec.Name) is { } old ? state.DataOf(old) : new());
        var awaitsNode = !values.ServersFailOver && !ServiceOptions.Exclusive.Of(spec)
            && DatabaseServers.KindOf(spec.Template.Container) is not (DatabaseKind.None or DatabaseKind.Redis);
        if (!claims.IsEmpty && VolumeDrivers.IsRemote(mount.Volume?.Driver)
            && !ExclusiveServices.IsOnePerSlot(spec) && !awaitsNode)
            yield return $"{prefix}if its node is cut off, a second {writer} starts on the shared {data} while "
                + $"the first one still runs: add --exclusive (label {ServiceOptions.Exclusive.Label})";
        foreach (var (name, policy) in new[] { ("update", spec.Update), ("rollback", spec.Rollback) })
            if (policy?.Order == UpdateOrder.StartFirst && !claims.IsEmpty)
                yield return $"{prefix}the {name} order start-first would let two {writer}s write to {data}, "
                    + "so the old task stops first"
                    + (isDeclared ? "" : ". If they cannot corrupt it, set --single-writer none");
            else if (policy?.Order == UpdateOrder.StartFirst && !isDeclared)
                yield return $"{prefix}with the {name} order start-first, the old and the new task write to {data} at "
                    + $"the same time, which corrupts a database. Use stop-first (--{name}-order, {name}_config.order "
                    + "in Compose, strategy Recreate in Kubernetes), or mount it read-only";
    }

    /// <summary>Warns about a label that weakens a default by omission, and about a job that cannot start.</summary>
    public static IEnumerable<string> OfClaims(StateSnapshot state, ServiceSpec spec)
    {
        var (defaults, targets) = (DefaultsAdmission.Expected(state, spec), ServiceOptions.SingleWriter.Of(spec));
        var omitted = defaults.Claims.Where(claim => claim.Scope >= ClaimScope.Service)
            .Select(claim => MountSources.Normalize(claim.Target)).Except(targets.Select(MountSources.Normalize));
        foreach (var target in targets.IsEmpty ? [] : omitted)
            yield return $"{spec.Name}: {ServiceOptions.SingleWriter.DisplayName} replaces the default claim on "
                + $"{target}, so a second server could start there: add that target";
        if (!spec.Mode.IsJob)
            yield break;
        var waits =
            from files in ClaimedFiles.Of(spec, SingleWriter.ClaimsOf(spec, defaults))
            from holder in state.AllNamespaces.Services.Values
            where SecondWriters.FilesOf(holder.Spec, WriterClaims.DefaultsOf(state, holder))
                .Any(held => files.ConflictsWith(held, isSameService: false))
                && (files.SpansNodes || SecondWriters.MayShareNode(state, holder.Spec, spec))
            select $"job {spec.Name} waits while {WriterClaims.NameOf(holder, spec.Namespace)} runs, because "
                + $"{files.Text} allows a single writer: scale that service to 0 for the run";
        foreach (var warning in waits.Distinct())
            yield return warning;
    }

    /// <summary>A source that is templated with the task's ID or name gives each task its own data.</summary>
    private static bool IsSharedData(Mount mount) =>
        MountContents.IsData(mount.Source) && !VolumeMounts.IsPerTask(mount);
}
