using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Limits the translation of a whole namespace to what one <c>apply</c> or <c>delete</c> changes. The objects
/// that the command names are sent in full, and others only if the command changes their translation. Pure.</summary>
/// <remarks>Each translated service, secret and config has an origin label with the <c>Kind/name</c> of its Kubernetes
/// object. A Kubernetes Service is translated into a "service name".</remarks>
/// <param name="live">the objects in the cluster</param>
/// <param name="before">the translation of the manifests that were stored before the command</param>
internal sealed class ApplyScope(
    NamespaceObjectsDto live, StackPlan before, IEnumerable<Manifest> given, IReadOnlyCollection<string> deletedOrigins)
{
    public HashSet<string> Origins { get; } = [.. given.Select(obj => KubeName.Of(obj).Origin), .. deletedOrigins];

    public bool InCommand(IReadOnlyDictionary<string, string>? labels) =>
        StackNames.OriginOf(labels) is { } origin && Origins.Contains(origin);

    public ServiceDto? LiveService(string? name) => live.Services
        .FirstOrDefault(service => service.Spec.Name == name && StackNames.Of(service) == StackNames.Applied);

    /// <param name="after">the translation of all manifests after the command</param>
    public StackPlan PlanToSend(StackPlan after)
    {
        var services = after.Services.Select(ToSendOrNull).OfType<PlannedService>().ToImmutableArray();
        var serviceNames = after.ServiceNames.Where(name => ShouldSend(name.Spec)).ToImmutableArray();
        var specs = services.Select(service => service.Spec);
        return after with
        {
            Services = services,
            ServiceNames = serviceNames,
            Backups = [.. after.Backups.Where(backup => Origins.Contains(backup.Origin))],
            Networks = services.IsEmpty && serviceNames.IsEmpty ? [] : after.Networks,
            Secrets = FilesToSend(after.Secrets, ReferencesOf(services, SpecContainers.SecretNames),
                isUsed: name => specs.Any(spec => spec.UsesSecret(name))),
            Configs = FilesToSend(after.Configs, ReferencesOf(services, SpecContainers.ConfigNames),
                isUsed: name => specs.Any(spec => spec.ConfigNames().Contains(name) || spec.UsesGatewayPage(name))),
        };
    }

    /// <summary>Of the applied objects that the new translation lacks, those whose removal the command causes: it names
    /// the object, or the object was still in the translation before it.</summary>
    public IEnumerable<RemovalDto> Removals(StackPlan after) =>
    [
        .. RemovalsOf(StackChangeDto.Service, live.Services.Select(service => service.Spec)
            .Where(spec => IsApplied(spec.Labels) && (InCommand(spec.Labels) || ServiceBefore(spec.Name) is not null))
            .Select(spec => spec.Name).Except(after.Services.Select(service => service.Spec.Name))),
        .. RemovalsOf(StackChangeDto.ServiceName, live.ServiceNames.Select(name => name.Spec)
            .Where(spec =>
                IsApplied(spec.Labels) && (InCommand(spec.Labels) || ServiceNameBefore(spec.Name) is not null))
            .Select(spec => spec.Name).Except(after.ServiceNames.Select(name => name.Spec.Name))),
        .. RemovalsOf(StackChangeDto.Secret, FilesToRemove(live.Secrets, after.Secrets)),
        .. RemovalsOf(StackChangeDto.Config, FilesToRemove(live.Configs, after.Configs)),
        .. RemovalsOf(StackChangeDto.BackupPolicy, before.Backups.Where(old => Origins.Contains(old.Origin))
            .Select(old => old.Policy.Volume).Except(after.Backups.Select(backup => backup.Policy.Volume))),
    ];

    public static IEnumerable<RemovalDto> RemovalsOf(string kind, IEnumerable<string?> names) =>
        names.Select(name => new RemovalDto { Kind = kind, Name = name! });

    private static bool IsApplied(IReadOnlyDictionary<string, string>? labels) =>
        StackNames.Of(labels) == StackNames.Applied;

    private PlannedService? ToSendOrNull(PlannedService service)
    {
        if (InCommand(service.Spec.Labels))
            return service;
        // Never create a service from a stored object alone: a user with fewer permissions may have written it.
        if (ServiceBefore(service.Spec.Name) is not { } old || LiveService(service.Spec.Name) is not { } current)
            return null;
        return ServiceMerge.Of(current, old, service, Origins);
    }

    /// <summary>Sends a service name that is in the command, is new, or has changed and still exists.</summary>
    private bool ShouldSend(ServiceNameSpecDto spec) => InCommand(spec.Labels)
        || ServiceNameBefore(spec.Name) is not { } old
        || (!ServiceNameRules.AreSame(old, spec) && live.ServiceNames.Any(current => current.Spec.Name == spec.Name));

    /// <summary>Sends the data of the secrets or configs that the command names, and only refers to others.</summary>
    /// <param name="references">all that the services mount; a merged spec may mount unplanned ones</param>
    private ImmutableArray<PlannedFile> FilesToSend(
        ImmutableArray<PlannedFile> planned, IEnumerable<PlannedFile> references, Func<string, bool> isUsed)
    {
        var needed = planned.Where(file => InCommand(file.Request?.Labels) || isUsed(file.Name))
            .Select(file => InCommand(file.Request?.Labels) ? file : file with { Request = null });
        return [.. needed.UnionBy(references, file => file.Name)];
    }

    private static IEnumerable<PlannedFile> ReferencesOf(
        ImmutableArray<PlannedService> services, Func<ServiceSpecDto, IEnumerable<string>> namesOf) =>
        from service in services
        from name in namesOf(service.Spec)
        select new PlannedFile(name, Request: null, service.Source);

    /// <summary>Prunes only the Secrets and ConfigMaps that the command names, as the translation may omit others.
    /// A deleted object is removed completely, even if a workload still refers to its keys.</summary>
    private IEnumerable<string?> FilesToRemove(
        IReadOnlyList<TaskFileDto> existing, ImmutableArray<PlannedFile> planned) =>
        from spec in existing.Select(file => file.Spec)
        where IsApplied(spec.Labels) && InCommand(spec.Labels)
        where deletedOrigins.Contains(StackNames.OriginOf(spec.Labels)) || planned.All(file => file.Name != spec.Name)
        select spec.Name;

    private PlannedService? ServiceBefore(string? name) =>
        before.Services.FirstOrDefault(service => service.Spec.Name == name);

    private ServiceNameSpecDto? ServiceNameBefore(string? name) =>
        before.ServiceNames.FirstOrDefault(service => service.Spec.Name == name)?.Spec;
}
