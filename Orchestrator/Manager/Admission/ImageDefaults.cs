using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Admission;

/// <summary>Guesses a service's defaults from its image's name and its command. Only admission does so: controllers and
/// agents read the stored result. Pure.</summary>
public static class ImageDefaults
{
    private static readonly TimeSpan RedisStopGrace = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan StartPeriod = TimeSpan.FromMinutes(30);

    public static ResolvedDefaults Of(ServiceSpec spec)
    {
        if (!spec.Template.HasMounts() && !ServiceOptions.VolumesFrom.IsSet(spec))
            return ResolvedDefaults.None;
        var container = spec.Template.Container;
        var kind = DatabaseImages.KindOf(container.Image);
        var hasData = kind != DatabaseKind.None && !container.Mounts.IsEmpty;
        var hasCheck = container.Health is { StartPeriod.Ticks: 0, Test: not ["NONE", ..] };
        var isGalera = container.Args.Any(argument => argument.StartsWith("--wsrep", StringComparison.Ordinal));
        return new()
        {
            StopGrace = ReceivesStopSignal(container) ? StopGraceOf(container) : null,
            StartPeriod = hasData && hasCheck ? StartPeriod : null,
            HasStartPeriodInUpdates = hasData && hasCheck && DatabaseServers.KindOf(container) != DatabaseKind.None,
            Claims = [.. ClaimsOf(spec, kind)],
            Group = GroupOf(spec),
            MembersCatchUp = kind == DatabaseKind.Postgres || (kind == DatabaseKind.MySql && !isGalera),
        };
    }

    /// <summary>Redis saves its data when it stops, and a kill loses the writes since its last save.</summary>
    private static TimeSpan? StopGraceOf(ContainerSpec container) =>
        container is { StopGracePeriod: null, Mounts.IsEmpty: false }
        && DatabaseImages.KindOf(container.Image) == DatabaseKind.Redis ? RedisStopGrace : null;

    /// <summary>A shell with PID 1 ignores the stop signal, so a long grace period would only prolong the outage.
    /// Under an init process the shell exits at once, so the period costs nothing.</summary>
    private static bool ReceivesStopSignal(ContainerSpec container)
    {
        string[] words = [.. container.Command, .. container.Args];
        if (container.Init == true || words is not [var program, ['-', .., 'c'], var script, ..])
            return true;
        var isShell = Path.GetFileName(program) is "sh" or "ash" or "bash" or "dash";
        return !isShell || script.Split(' ', '\t', '\n', ';', '&').Any(word => word is "exec" or "trap");
    }

    private static IEnumerable<WriterClaim> ClaimsOf(ServiceSpec spec, DatabaseKind kind)
    {
        var template = spec.Template;
        var mayWrite = WritableMounts.Exist(template) || ServiceOptions.VolumesFrom.IsSet(spec);
        if (kind != DatabaseKind.None && mayWrite && MayRunServer(template.Container, kind))
            yield return new() { Scope = ClaimScope.Replica };
        var containers = template.PodContainers().Select(item => (item.Name, item.Container));
        foreach (var (name, container) in containers.Prepend(("", template.Container)))
        {
            if (DatabaseImages.KindOf(container.Image) == DatabaseKind.None
                || DatabaseServers.ClaimOf(container) is not { Target.Length: > 0 } claim)
                continue;
            if (name.Length == 0 && !spec.Mode.IsJob)
                yield return claim;
            else if (claim.Server != DatabaseKind.None)
                yield return claim with { Container = name, Scope = ClaimScope.Replica };
        }
    }

    /// <summary>Another command without the database's files is a tool, such as a loop of dumps. Redis has no known
    /// data directory.</summary>
    private static bool MayRunServer(ContainerSpec container, DatabaseKind kind) =>
        kind == DatabaseKind.Redis || DatabaseServers.KindOf(container) != DatabaseKind.None
        || DataDirectories.Of(container, kind) is not null
        || DatabaseServers.FamilyOf("", [], container.Mounts.Select(mount => mount.Target)) == kind;

    private static DefaultGroup? GroupOf(ServiceSpec spec) =>
        spec.Labels.ContainsKey(StackLabels.Namespace) && WritableMounts.Exist(spec.Template)
            ? new() { Name = ImageName.NamesOf(spec.Template.Container.Image)[0] }
            : null;
}
