using Orchestrator.Client.Commands.Stacks.Backups;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The diff between a deployed stack and its desired state, the <see cref="StackPlan"/>. The lists of secrets,
/// configs, services and service names also include the objects that do not change.</summary>
internal sealed record StackChanges
{
    /// <summary>The networks to create. Existing networks cannot be changed.</summary>
    public ImmutableArray<NetworkCreateDto> Networks { get; init; } = [];

    public ImmutableArray<FileChange> Secrets { get; init; } = [];

    public ImmutableArray<FileChange> Configs { get; init; } = [];

    public ImmutableArray<ServiceChange> Services { get; init; } = [];

    /// <summary>The service names: DNS names for groups of services, like Kubernetes Services.</summary>
    public ImmutableArray<ServiceNameChange> Names { get; init; } = [];

    /// <summary>Only the backup policies that change.</summary>
    public ImmutableArray<BackupPolicyChange> Backups { get; init; } = [];

    /// <summary>The stack's backup policies that are kept, although the plan no longer declares them.</summary>
    public ImmutableArray<BackupPolicyDto> UndeclaredBackups { get; init; } = [];

    public ImmutableArray<BackupPolicyDto> RemovedBackups { get; init; } = [];

    public ImmutableArray<ServiceDto> Removed { get; init; } = [];

    public ImmutableArray<ServiceNameDto> RemovedNames { get; init; } = [];

    /// <summary>Only secrets and configs that came from Kubernetes manifests are removed.</summary>
    public ImmutableArray<TaskFileDto> RemovedSecrets { get; init; } = [];

    public ImmutableArray<TaskFileDto> RemovedConfigs { get; init; } = [];

    /// <summary>The bind mount sources in the project that no service mounts yet.</summary>
    public ImmutableArray<string> NewFolders { get; init; } = [];

    /// <summary>The folder of the first Compose file.</summary>
    public string Folder { get; init; } = "/";

    /// <summary>The bind mount sources in the project folder. Maps each absolute path to the relative one.</summary>
    public ImmutableSortedDictionary<string, string> ProjectPaths { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The volumes that start with a copy of the client's local files.</summary>
    public ImmutableHashSet<string> PopulatedVolumes { get; init; } = [];

    /// <summary>The project paths that one-shots mount from their node.</summary>
    public IReadOnlyList<ProjectFilesDto> ProjectFiles { get; init; } = [];

    /// <summary>The managers' decisions; empty before validation.</summary>
    public IReadOnlyList<OneShotVerdictDto> OneShots { get; init; } = [];

    public bool IsEmpty => Networks.IsEmpty && Removed.IsEmpty && Services.All(change => !change.IsChange)
        && OneShots.All(verdict => verdict.Action != OneShotVerdictDto.Run)
        && Secrets.Concat(Configs).All(change => change.Kind == FileChangeKind.None)
        && Names.All(change => !change.IsChange) && RemovedNames.IsEmpty && RemovedSecrets.IsEmpty
        && RemovedConfigs.IsEmpty && Backups.IsEmpty && RemovedBackups.IsEmpty;

    public static StackChanges Diff(StackPlan plan, StackState state, bool prunes)
    {
        var existing = state.Services.Where(service => StackNames.Of(service) == plan.Name)
            .ToDictionary(service => service.Spec.Name ?? "", StringComparer.Ordinal);
        var networks = state.Networks.Select(network => network.Name).ToHashSet(StringComparer.Ordinal);
        var policies = (state.Backups ?? []).ToDictionary(policy => policy.Volume, StringComparer.Ordinal);
        // An external network has no create request. A network that stacks share is labelled for later removal.
        var newNetworks = plan.Networks.Where(item => item.Request is { } create && !networks.Contains(create.Name!))
            .Select(item => item.IsShared ? NamespaceNetworks.WithLabel(item.Request!) : item.Request!);
        var serviceChanges = plan.Services.Select(service =>
            ServiceChange.Of(service, existing.GetValueOrDefault(service.Spec.Name ?? ""), plan.IsFromManifests));
        var nameChanges = plan.ServiceNames.Select(desired => new ServiceNameChange(
            desired.Spec, state.Names.FirstOrDefault(current => current.Spec.Name == desired.Spec.Name)));
        var backupChanges = plan.Backups.Select(backup =>
            new BackupPolicyChange(backup.Policy, policies.GetValueOrDefault(backup.Policy.Volume), backup.Location));
        var changes = new StackChanges
        {
            Networks = [.. newNetworks],
            Secrets = FileChange.Diff(plan.Secrets, state.Secrets, (_, desired) =>
                !state.ChangedSecrets.Contains(desired.Name!)),
            Configs = FileChange.Diff(plan.Configs, state.Configs, (current, desired) =>
                (current.Spec.Data ?? default).Span.SequenceEqual((desired.Data ?? default).Span)),
            Services = [.. serviceChanges],
            Names = [.. nameChanges],
            Backups = [.. backupChanges.Where(change => change.IsChange)],
            UndeclaredBackups = UndeclaredPolicies(plan, state),
            Folder = plan.Folder,
            ProjectPaths = plan.ProjectPaths,
            PopulatedVolumes = plan.PopulatedVolumes,
            NewFolders = plan.LocalFolders.RemoveAll(folder =>
                state.Services.Any(service => service.Spec.Mounts().Any(mount => mount.Source == folder))),
        };
        return prunes ? changes.WithPruning(plan, state) : changes;
    }

    public StackChanges WithPruning(StackPlan plan, StackState state)
    {
        // As in Docker Compose, the services of a disabled profile are not orphans.
        var services = plan.Services.Select(service => service.Spec.Name).Concat(plan.DisabledServices)
            .ToHashSet(StringComparer.Ordinal);
        var names = plan.ServiceNames.Select(name => name.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return this with
        {
            Removed = [.. state.Services.Where(old => IsInStack(old.Spec.Labels) && !services.Contains(old.Spec.Name))],
            RemovedNames = [.. state.Names.Where(old => IsInStack(old.Spec.Labels) && !names.Contains(old.Spec.Name))],
            RemovedSecrets = PrunedSecretsOrConfigs(plan.Secrets, state.Secrets),
            RemovedConfigs = PrunedSecretsOrConfigs(plan.Configs, state.Configs),
            RemovedBackups = UndeclaredPolicies(plan, state),
            UndeclaredBackups = [],
        };

        // "swarmnet apply" puts its objects in the stack "applied". A Compose stack of that name must not prune them.
        bool IsInStack(IReadOnlyDictionary<string, string>? labels) => StackNames.Of(labels) == plan.Name
            && (plan.IsFromManifests || plan.Name != StackNames.Applied || !IsFromManifest(labels));

        static bool IsFromManifest(IReadOnlyDictionary<string, string>? labels) =>
            StackNames.OriginOf(labels) is not null;

        ImmutableArray<TaskFileDto> PrunedSecretsOrConfigs(
            ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> existing) =>
        [
            .. existing
                .Where(old => plan.IsFromManifests && IsInStack(old.Spec.Labels) && IsFromManifest(old.Spec.Labels))
                .ExceptBy(planned.Select(item => item.Name), item => item.Spec.Name)
                .OrderBy(item => item.Spec.Name, StringComparer.Ordinal),
        ];
    }

    /// <summary>Pruned services that must stop first, because another one takes over writing their data.</summary>
    public ImmutableArray<ServiceDto> ReplacedWriters()
    {
        var newWriters = new Core.Model.WriterHandover<ServiceSpecDto>(
            Services.Select(change => (change.Current?.Spec, change.Desired)), WrittenVolumes);
        return Removed.RemoveAll(service => !newWriters.Replaces(service.Spec));

        static IEnumerable<string> WrittenVolumes(ServiceSpecDto? spec) =>
            from mount in spec?.Mounts() ?? []
            where mount is { ReadOnly: false, Source.Length: > 0 } && !mount.IsScratch()
            select mount.Source!.TrimEnd('/');
    }

    private static ImmutableArray<BackupPolicyDto> UndeclaredPolicies(StackPlan plan, StackState state) =>
    [
        .. (state.Backups ?? []).Where(policy => policy.Stack == plan.Name)
            .ExceptBy(plan.Backups.Select(backup => backup.Policy.Volume), policy => policy.Volume),
    ];

    public static bool IsSame(
        IReadOnlyDictionary<string, string>? first, IReadOnlyDictionary<string, string>? second) =>
        (first ?? ImmutableDictionary<string, string>.Empty).ToHashSet()
            .SetEquals(second ?? ImmutableDictionary<string, string>.Empty);
}

/// <summary>The change to a service name. <c>Current</c> is null for a new one.</summary>
internal sealed record ServiceNameChange(ServiceNameSpecDto Desired, ServiceNameDto? Current)
{
    public bool IsChange => Current is null || !ServiceNameRules.AreSame(Desired, Current.Spec);
}
