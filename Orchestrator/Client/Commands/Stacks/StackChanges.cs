using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks.Backups;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The diff between a deployed stack and its desired state, the <see cref="StackPlan"/>. The lists of secrets,
/// configs, services and Kubernetes Services also include the objects that do not change. The <c>Current</c> of a
/// change is null if its object does not exist yet.</summary>
internal sealed record StackChanges
{
    /// <summary>The networks to create. Existing networks cannot be changed.</summary>
    public ImmutableArray<NetworkCreateDto> Networks { get; init; } = [];

    public ImmutableArray<FileChange> Secrets { get; init; } = [];

    public ImmutableArray<FileChange> Configs { get; init; } = [];

    public ImmutableArray<ServiceChange> Services { get; init; } = [];

    /// <summary>The Kubernetes Services.</summary>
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

    /// <inheritdoc cref="PathBindRequestDto.AbsolutePaths"/>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> AbsolutePaths { get; init; } =
        ImmutableDictionary<string, IReadOnlyList<string>>.Empty;

    /// <summary>The volumes that start with a copy of the client's local files.</summary>
    public ImmutableHashSet<string> PopulatedVolumes { get; init; } = [];

    public bool IsEmpty => Networks.IsEmpty && Removed.IsEmpty && Services.All(change => !change.IsChange)
        && Secrets.Concat(Configs).All(change => change.Kind == FileChangeKind.None)
        && Names.All(change => !change.IsChange) && RemovedNames.IsEmpty && RemovedSecrets.IsEmpty
        && RemovedConfigs.IsEmpty && Backups.IsEmpty && RemovedBackups.IsEmpty;

    public static StackChanges Diff(StackPlan plan, StackState state, bool prunes)
    {
        var existing = state.Services.Where(service => StackNames.Of(service) == plan.Name)
            .ToDictionary(service => service.Spec.Name ?? "", StringComparer.Ordinal);
        var networks = state.Networks.Select(network => network.Name).ToHashSet(StringComparer.Ordinal);
        var policies = (state.Backups ?? []).ToDictionary(policy => policy.Volume, StringComparer.Ordinal);
        var newNetworks = plan.Networks.Where(item => item.Request is { } request && !networks.Contains(request.Name!))
            // The network that a namespace's stacks share gets a label that allows its later removal.
            .Select(item => item.IsShared ? NamespaceNetworks.WithLabel(item.Request!) : item.Request!);
        var serviceChanges = plan.Services.Select(service =>
            ChangeOf(service, existing.GetValueOrDefault(service.Spec.Name ?? ""), plan.IsFromManifests));
        var kubeServiceChanges = plan.ServiceNames.Select(desired => new ServiceNameChange(
            desired.Spec, state.Names.FirstOrDefault(current => current.Spec.Name == desired.Spec.Name)));
        var backupChanges = plan.Backups.Select(backup =>
            new BackupPolicyChange(backup.Policy, policies.GetValueOrDefault(backup.Policy.Volume), backup.Location));
        var changes = new StackChanges
        {
            Networks = [.. newNetworks],
            Secrets = DiffData(plan.Secrets, state.Secrets, (_, spec) => !state.ChangedSecrets.Contains(spec.Name!)),
            Configs = DiffData(plan.Configs, state.Configs, (current, desired) =>
                (current.Spec.Data ?? default).Span.SequenceEqual((desired.Data ?? default).Span)),
            Services = [.. serviceChanges],
            Names = [.. kubeServiceChanges],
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
        var kubeServices = plan.ServiceNames.Select(service => service.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return this with
        {
            Removed = [.. state.Services.Where(old => IsInStack(old.Spec.Labels) && !services.Contains(old.Spec.Name))],
            RemovedNames =
                [.. state.Names.Where(old => IsInStack(old.Spec.Labels) && !kubeServices.Contains(old.Spec.Name))],
            RemovedSecrets = PrunedSecretsOrConfigs(plan.Secrets, state.Secrets),
            RemovedConfigs = PrunedSecretsOrConfigs(plan.Configs, state.Configs),
            RemovedBackups = UndeclaredPolicies(plan, state),
            UndeclaredBackups = [],
        };

        // "swarmnet apply" puts its objects in the stack "applied". A Compose stack of that name must not prune them.
        bool IsInStack(IReadOnlyDictionary<string, string>? labels) => StackNames.Of(labels) == plan.Name
            && (plan.IsFromManifests || plan.Name != StackNames.Applied || StackNames.OriginOf(labels) is null);

        ImmutableArray<TaskFileDto> PrunedSecretsOrConfigs(
            ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> existing) =>
        [
            .. existing.Where(item => plan.IsFromManifests && IsInStack(item.Spec.Labels)
                    && StackNames.OriginOf(item.Spec.Labels) is not null)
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
            where mount is { ReadOnly: false, Source.Length: > 0 }
                && mount.VolumeOptions?.DriverConfig?.Name != PodNames.ScratchDriver
            select mount.Source!.TrimEnd('/');
    }

    private static ImmutableArray<BackupPolicyDto> UndeclaredPolicies(StackPlan plan, StackState state) =>
    [
        .. (state.Backups ?? []).Where(policy => policy.Stack == plan.Name)
            .ExceptBy(plan.Backups.Select(backup => backup.Policy.Volume), policy => policy.Volume),
    ];

    private static ImmutableArray<FileChange> DiffData(
        ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> existing,
        Func<TaskFileDto, TaskFileSpecDto, bool> hasSameData)
    {
        var byName = existing.ToDictionary(item => item.Spec.Name ?? "", StringComparer.Ordinal);
        return [.. from item in planned
                   let current = byName.GetValueOrDefault(item.Name)
                   select new FileChange(item.Name, item.Request, current, KindOf(item.Request, current))];

        FileChangeKind KindOf(TaskFileSpecDto? desired, TaskFileDto? current)
        {
            if (desired is null)
                return FileChangeKind.None;
            if (current is null)
                return FileChangeKind.Create;
            if (!hasSameData(current, desired) || current.Spec.Templating?.Name != desired.Templating?.Name)
                return FileChangeKind.Replace;
            // Another owner's object with the same content keeps its labels, so that it outlives the stack.
            var hasOtherOwner = StackNames.Of(desired.Labels) != StackNames.Of(current.Spec.Labels);
            var keepsLabels = hasOtherOwner || IsSame(desired.Labels, current.Spec.Labels);
            return keepsLabels ? FileChangeKind.None : FileChangeKind.Label;
        }
    }

    public static bool IsSame(
        IReadOnlyDictionary<string, string>? first, IReadOnlyDictionary<string, string>? second) =>
        (first ?? ImmutableDictionary<string, string>.Empty).ToHashSet()
            .SetEquals(second ?? ImmutableDictionary<string, string>.Empty);

    /// <summary>Builds the spec to send. It keeps the stored ForceUpdate counter, which no plan can specify.</summary>
    /// <param name="keepsScale">a spec without a replica count keeps the current count</param>
    private static ServiceChange ChangeOf(PlannedService planned, ServiceDto? current, bool keepsScale)
    {
        var desired = planned.Spec;
        var replicas = Math.Max(current?.Spec.Mode?.Replicated?.Replicas ?? 1, planned.MinReplicas ?? 0);
        var spec = desired with
        {
            Mode = desired.Mode switch
            {
                // For an autoscaled service, send no replica count: the managers keep theirs, which may be newer.
                { Replicated: not null } when current is not null && AutoscaledService.PolicyOf(desired) is not null =>
                    new() { Replicated = new() },
                { Replicated.Replicas: null } when keepsScale => new() { Replicated = new() { Replicas = replicas } },
                var mode => mode,
            },
            TaskTemplate = desired.TaskTemplate! with
            {
                ForceUpdate = current?.Spec.TaskTemplate?.ForceUpdate ?? 0,
                // An update without pod settings would keep the stored ones, so empty ones clear them.
                Pod = desired.TaskTemplate.Pod ?? (current?.Spec.TaskTemplate?.Pod is null ? null : new PodDto()),
            },
        };
        return new(spec, current)
        {
            Resumes = current?.UpdateStatus is { State: "paused" or "rollback_paused", Canary: null or 0 },
        };
    }
}

internal enum FileChangeKind
{
    None,
    Create,

    /// <summary>The content differs: a new version is created under the same name.</summary>
    Replace,

    /// <summary>Only the labels differ.</summary>
    Label,
}

/// <summary>The change to a secret or config. <c>Desired</c> is null for an external one, which stays as is.</summary>
internal sealed record FileChange(string Name, TaskFileSpecDto? Desired, TaskFileDto? Current, FileChangeKind Kind);

internal sealed record ServiceNameChange(ServiceNameSpecDto Desired, ServiceNameDto? Current)
{
    public bool IsChange => Current is null || !ServiceNameRules.AreSame(Desired, Current.Spec);
}

internal sealed record ServiceChange(ServiceSpecDto Desired, ServiceDto? Current)
{
    /// <summary>Credentials for the image's registry; null keeps the stored ones.</summary>
    public string? RegistryAuth { get; init; }

    /// <summary>The diff from the managers; null for a new service, or if they returned none.</summary>
    public ServiceChangeDto? Diff { get; init; }

    /// <summary>The planned placement of a new service's tasks; null if the managers returned none.</summary>
    public PlacementPlanDto? Placement { get; init; }

    /// <summary>A dry-run error from a manager before version 0.4. Other changes in the stack may resolve it.</summary>
    public string? PreviewError { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>A failure has paused the service's update, and the deployment retries it.</summary>
    public bool Resumes { get; init; }

    public string Name => Desired.Name ?? "";

    public IEnumerable<string> AwaitedJobs => (Desired.Labels?.GetValueOrDefault(ServiceOptions.DependsOn.Label) ?? "")
        .Split(',', StringSplitOptions.TrimEntries).Select(dependency => dependency.Split(':'))
        .Where(parts => parts is [_, "completed"]).Select(parts => parts[0]);

    public bool IsChange => Resumes || Diff is not { Changes.Count: 0 };

    /// <summary>The service is sent even if its spec is unchanged: either to resume a paused update, or to supply
    /// registry credentials, which cannot be compared with the stored ones.</summary>
    public bool IsForced => Resumes || RegistryAuth is not null;

    public bool NeedsApply => IsChange || IsForced;
}
