using Orchestrator.Control.Stacks;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Networks;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Finds missing external objects, and names that belong to objects outside the stack. A "file" is a secret
/// or a config. A network or file without a spec is external: it must exist.</summary>
internal static class StackConflicts
{
    private const string ProjectLabel = "com.docker.compose.project";

    /// <exception cref="ApiException">lists all conflicts</exception>
    public static async Task CheckAsync(ApiContext api, StackChanges changes, CancellationToken ct)
    {
        if (changes.IsFromManifests && changes.Services.FindAll(ChangesStorage) is [_, ..] remounted)
        {
            var specs = remounted.ConvertAll(change => change.Desired);
            throw changes.Refusal(
                StatusCodes.Status409Conflict, StorageChange.Problem(specs), [StorageChange.Cause],
                StorageChange.Fix(specs));
        }
        // A shared network belongs to no stack.
        var networks = changes.Desired.Networks.Where(network => !network.Shared)
            .Select(planned => (Planned: planned, Found: FindInCluster(changes, planned))).ToList();
        var local = networks.Exists(pair => pair.Found is null)
            && NetworkPrivileges.MayReadLocal(changes.Manager.Caller)
            && api.Node.Networks is { } engine ? await engine.ListAsync(ct) : [];
        (string? Location, string? Text)[] errors =
        [
            .. networks.Select(pair => (pair.Planned.Location, ProblemOf(changes, pair.Planned, pair.Found
                ?? PredefinedNetworks.All.Concat(local)
                    .FirstOrDefault(one => IsMeant(pair.Planned, one.Name, one.Id))))),
            .. changes.Files.Select(file => (file.Planned.Location, ProblemOf(changes, file))),
            .. changes.Services.Select(service => (service.Planned.Location, ProblemOf(changes, service))),
            .. changes.Desired.ServiceNames.Select(name => (name.Location, ProblemOf(changes, name.Spec))),
        ];
        changes.Refuse(StatusCodes.Status404NotFound, errors.Where(error => error.Text is not null)!);
        foreach (var (planned, found) in changes.Manager.IsSubmission ? networks : []) // a preview precedes the removal
            if (found is null && planned is { AttachableByDefault: false, Spec: { } spec })
                await NetworkCreation.RequireNameFreeAsync(api, changes.Manager, spec, ct);
    }

    private static NetworkDto? FindInCluster(StackChanges changes, DesiredNetworkDto planned) =>
        changes.State.Networks.Values.FirstOrDefault(one => IsMeant(planned, one.Spec.Name, one.Id.Value)) is { } found
            ? NetworkMapper.ToDto(found, changes.State.Scope)
            : null;

    private static bool IsMeant(DesiredNetworkDto planned, string name, string id) =>
        name == planned.Name || (planned.Spec is null && id == planned.Name);

    /// <summary>Whether a mount would change between a named volume and a host path or NFS share.</summary>
    private static bool ChangesStorage(ServiceChange change) => change.Current is { } current
        && PersistentMounts(current).Any(old => PersistentMounts(change.Desired).Any(mount =>
            mount.Container == old.Container && mount.Target == old.Target && mount.IsNamed != old.IsNamed));

    private static IEnumerable<(string? Container, string? Target, bool IsNamed)> PersistentMounts(
        ServiceSpecDto spec) =>
        from container in (spec.TaskTemplate?.Pod?.Containers ?? []).Select(item => (item.Name, item.ContainerSpec))
            .Prepend((Name: null, spec.TaskTemplate?.ContainerSpec)) // the main container
        from mount in container.ContainerSpec?.Mounts ?? []
        let driver = mount.VolumeOptions?.DriverConfig
        where mount.Type is "bind" or "volume" && !mount.IsScratch() // not an emptyDir
        let isNamedVolume = mount.Type == "volume" && driver?.Options?.GetValueOrDefault("type") != "nfs"
        select (container.Name, mount.Target, isNamedVolume);

    private static string? ProblemOf(StackChanges changes, DesiredNetworkDto planned, NetworkDto? network)
    {
        var name = planned.Name;
        if (planned.Spec is null && network is null)
            return $"external network {name} does not exist: create it with swarmnet network create {name}, or remove "
                + "external";
        if (planned.Spec is null || network is null || StackChanges.StackOf(network.Labels) == changes.Stack)
            return null;
        if (network.Labels?.GetValueOrDefault(ProjectLabel) is not { } project)
            return $"network {name} already exists and does not belong to this stack: {RenameHint(changes)}";
        var problem = $"network {name} belongs to the Compose project {SanitizedText.Of(project)}: run docker compose "
            + "down before you deploy";
        // Users need the preview before they remove the project, to learn which data they must copy.
        if (!changes.Document.Placement || changes.Manager.IsSubmission
            || network.Scope != PredefinedNetworks.LocalScope)
            return problem;
        changes.Warnings.Add(problem);
        return null;
    }

    private static string? ProblemOf(StackChanges changes, FileChange file)
    {
        var (kind, name) = (file.Kind.Name, file.Name);
        if (file.Desired is null && file.Current?.Name != name)
            return changes.IsFromManifests
                ? $"{kind} {name} does not exist: add the {(kind == "secret" ? "Secret" : "ConfigMap")} that defines "
                    + $"it, or create it with swarmnet {kind} create {name} FILE"
                : $"external {kind} {name} does not exist: create it with swarmnet {kind} create {name} FILE, or "
                    + "replace external with file";
        if (file.Current is { } other && other.Name != name) // names are case-insensitive, and cannot be changed
            return $"{kind} {name} differs from the existing {other.Name} only in case: keep that spelling, or remove "
                + "the existing one first";
        // Replacing it would change the services of other owners, and removing the stack would then delete it.
        return file.IsRotation && StackChanges.StackOf(file.Current!.Labels) != changes.Stack
            ? $"{kind} {name} already exists with different content and does not belong to this stack: "
                + RenameHint(changes)
            : null;
    }

    private static string? ProblemOf(StackChanges changes, ServiceChange service)
    {
        if (service.Stored is null && changes.State.ServiceNamed(service.Name)?.Spec.Name == service.Name)
            return $"service {service.Name} already exists and does not belong to this stack: choose another name, or "
                + $"remove the existing service with swarmnet service rm {service.Name}";
        var needed = ServiceOptions.DependsOn.Read(service.Desired.Labels).Select(dependency => dependency.Service);
        return changes.Document.Only is not null && changes.AllServices.Except(changes.Services)
            .FirstOrDefault(other => other.Stored is null && needed.Contains(other.Name)) is { } missing
            ? $"service {service.Name} depends on {missing.Name}, which is not deployed: name that service too"
            : null;
    }

    private static string? ProblemOf(StackChanges changes, ServiceNameSpecDto spec)
    {
        if (ServiceNameRules.ProblemOf(spec) is { } problem)
            return $"service name {spec.Name}: {problem}";
        return changes.State.Named(StoredKinds.ServiceNames, spec.Name!) is { } current
            && StackObjects.StackOf(current) != changes.Stack
            ? $"service name {spec.Name} already exists and does not belong to this stack: choose another name, or "
                + $"remove the existing one with swarmnet service-name rm {spec.Name}"
            : null;
    }

    private static string RenameHint(StackChanges changes) => changes.IsFromManifests
        ? "remove it, or choose another name"
        : "set external: true to use it, or choose another name";
}
