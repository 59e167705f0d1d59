using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Finds missing external objects, and names that belong to objects outside the stack. A "file" is a secret
/// or a config. A planned network or file without a create <c>Request</c> is external: it must exist. Pure.</summary>
internal static class StackConflicts
{
    public static ImmutableArray<ComposeProblem> Of(StackPlan plan, StackState state, StackChanges changes) =>
    [
        .. NetworkConflicts(plan, state),
        .. MissingExternals("secret", plan, plan.Secrets, state.Secrets),
        .. MissingExternals("config", plan, plan.Configs, state.Configs),
        .. NotOwned("secret", plan, changes.Secrets),
        .. NotOwned("config", plan, changes.Configs),
        .. CaseMismatches("secret", plan.Secrets, state.Secrets),
        .. CaseMismatches("config", plan.Configs, state.Configs),
        .. ServiceConflicts(plan, state),
        .. ServiceNameConflicts(plan, changes),
    ];

    public static string Describe(IEnumerable<ServiceSpecDto> services) => string.Join(", ", services
        .Select(spec => StackNames.OriginOf(spec.Labels) ?? $"service {spec.Name}").Order(StringComparer.Ordinal));

    public static CliException InUseError(IEnumerable<string> reasons) => new(
        ExitCode.Conflict, "objects that would be removed are still needed, so nothing was sent",
        string.Join('\n', reasons), "Change or delete the objects that need them first, or in the same command.");

    /// <summary>Services in which a mount would change between a named volume and a host path or NFS share.</summary>
    public static IEnumerable<ServiceSpecDto> StorageChanges(StackChanges changes) =>
        from change in changes.Services
        where change.Current is { } current && PersistentMounts(current.Spec).Any(old =>
            PersistentMounts(change.Desired).Any(mount =>
                mount.Container == old.Container && mount.Target == old.Target && mount.IsNamed != old.IsNamed))
        select change.Desired;

    private static IEnumerable<(string? Container, string? Target, bool IsNamed)> PersistentMounts(
        ServiceSpecDto spec) =>
        from container in (spec.TaskTemplate?.Pod?.Containers ?? []).Select(item => (item.Name, item.ContainerSpec))
            .Prepend((Name: null, spec.TaskTemplate?.ContainerSpec)) // the main container
        from mount in container.ContainerSpec?.Mounts ?? []
        let driver = mount.VolumeOptions?.DriverConfig
        where mount.Type is "bind" or "volume" && !mount.IsScratch() // not an emptyDir
        let isNamedVolume = mount.Type == "volume" && driver?.Options?.GetValueOrDefault("type") != "nfs"
        select (container.Name, mount.Target, isNamedVolume);

    /// <summary>The error for services that would mount a different volume, and so lose sight of their data.</summary>
    public static CliException StorageChangeError(IReadOnlyList<ServiceSpecDto> services) => new(
        ExitCode.Conflict, $"{Describe(services)} would start on other data, so nothing was sent",
        "a mount that is in use would get another volume, as when a PersistentVolume is added or removed",
        "If you intend that, first delete the workload, which keeps its data: swarmnet service rm "
        + string.Join(' ', services.Select(spec => spec.Name)));

    public static string SubjectOf(PlannedService service) =>
        StackNames.OriginOf(service.Spec.Labels) ?? $"services.{service.Key}";

    /// <summary>Skips shared networks, because they belong to no stack.</summary>
    private static IEnumerable<ComposeProblem> NetworkConflicts(StackPlan plan, StackState state)
    {
        foreach (var planned in plan.Networks.Where(network => !network.IsShared))
        {
            var (name, request, location) = planned;
            var network = state.Networks.FirstOrDefault(item => item.Name == name)
                ?? (request is null ? state.Networks.FirstOrDefault(item => item.Id == name) : null);
            if (request is null && network is null)
                yield return Error(location, $"external network {name} does not exist: create it with "
                    + $"swarmnet network create {name}, or remove external");
            if (request is null || network is null)
                continue;
            if (StackNames.Of(network.Labels) != plan.Name)
                yield return Error(location, ComposeNetworks.ProblemOf(network)
                    ?? $"network {name} already exists and does not belong to this stack: {RenameHint(plan)}");
            else if (string.Join(", ", Differences(planned, network)) is { Length: > 0 } fields)
                yield return new ComposeProblem(location, $"{fields}: network {name} already exists with different "
                    + "settings, and networks cannot be changed. To recreate it, first run "
                    + $"swarmnet stack rm {plan.Name}",
                    IsError: false);
        }
    }

    private static IEnumerable<string> Differences(PlannedNetwork planned, NetworkDto network)
    {
        var desired = planned.Request!;
        if (desired.Driver != network.Driver)
            yield return "driver";
        if (desired.Internal != network.Internal)
            yield return "internal";
        if (desired.Attachable != network.Attachable && !planned.IsAttachableByDefault)
            yield return "attachable";
        if (desired.EnableIpv6 is { } ipv6 && ipv6 != network.EnableIpv6)
            yield return "enable_ipv6";
        if (desired.Ipam?.Config is { } pools
            && pools.Select(pool => pool.Subnet).Except((network.Ipam.Config ?? []).Select(pool => pool.Subnet)).Any())
            yield return "ipam";
        if (desired.Labels?.Any(label => network.Labels?.GetValueOrDefault(label.Key) != label.Value) == true)
            yield return "labels";
    }

    private static IEnumerable<ComposeProblem> MissingExternals(
        string kind, StackPlan plan, ImmutableArray<PlannedFile> files, IReadOnlyList<TaskFileDto> existing) => files
        .Where(file => file.Request is null && existing.All(item => item.Spec.Name != file.Name))
        .Select(file => Error(file.Location, plan.IsFromManifests
            ? $"{kind} {file.Name} does not exist: add the {(kind == "secret" ? "Secret" : "ConfigMap")} that defines "
                + $"it, or create it with swarmnet {kind} create {file.Name} FILE"
            : $"external {kind} {file.Name} does not exist: create it with "
                + $"swarmnet {kind} create {file.Name} FILE, or replace external with file"));

    /// <summary>Reports a secret or config that would be replaced, but does not belong to the stack. Replacing it would
    /// change the services of other owners, and removing the stack would then delete it.</summary>
    private static IEnumerable<ComposeProblem> NotOwned(
        string kind, StackPlan plan, ImmutableArray<FileChange> changes) =>
        from file in changes
        where file.Kind == FileChangeKind.Replace && StackNames.Of(file.Current!.Spec.Labels) != plan.Name
        select Error(file.Planned.Location, $"{kind} {file.Name} already exists with different content and does not "
            + $"belong to this stack: {RenameHint(plan)}");

    /// <summary>Names are case-insensitive on the managers, and a secret or config cannot be renamed.</summary>
    private static IEnumerable<ComposeProblem> CaseMismatches(
        string kind, ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> existing) => planned
        .Where(file => file.Request is not null)
        .Join(existing, file => file.Name, item => item.Spec.Name, (file, item) => (file, other: item.Spec.Name),
            StringComparer.OrdinalIgnoreCase)
        .Where(pair => pair.other != pair.file.Name)
        .Select(pair => Error(pair.file.Location,
            $"{kind} {pair.file.Name} differs from the existing {pair.other} only "
            + "in case: keep that spelling, or remove the existing one first"));

    private static string RenameHint(StackPlan plan) => plan.IsFromManifests
        ? "remove it, or choose another name"
        : "set external: true to use it, or choose another name";

    /// <summary>A "service name" is a DNS name that is stored as its own object, like a Kubernetes Service.</summary>
    private static IEnumerable<ComposeProblem> ServiceNameConflicts(StackPlan plan, StackChanges changes)
    {
        foreach (var (planned, change) in plan.ServiceNames.Zip(changes.Names))
        {
            var name = planned.Spec.Name;
            if (ServiceNameRules.ProblemOf(planned.Spec) is { } problem)
                yield return Error(planned.Location, $"service name {name}: {problem}");
            else if (change.Current is { } current && StackNames.Of(current.Spec.Labels) != plan.Name)
                yield return Error(planned.Location, $"service name {name} already exists and does not belong to this "
                    + $"stack: choose another name, or remove the existing one with swarmnet service-name rm {name}");
        }
    }

    private static IEnumerable<ComposeProblem> ServiceConflicts(StackPlan plan, StackState state)
    {
        var others = state.Services.Where(service => StackNames.Of(service) != plan.Name)
            .Select(service => service.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return plan.Services.Where(service => others.Contains(service.Spec.Name)).Select(service => Error(
            service.Location, $"service {service.Spec.Name} already exists and does not belong to this stack: choose "
                + $"another name, or remove the existing service with swarmnet service rm {service.Spec.Name}"));
    }

    private static ComposeProblem Error(SourceLocation location, string text) => new(location, text, IsError: true);
}
