namespace Orchestrator.Control.Store;

/// <summary>
/// The storage format that a transaction needs. During an upgrade, managers write only what the oldest one can read.
/// Newer formats are rejected until the state's <see cref="StateSnapshot.Level"/> has risen. Pure.
/// </summary>
public static class Formats
{
    /// <summary>The format of the first release, which all managers support.</summary>
    public const int Lowest = 4;

    /// <summary>Networks, and objects with addresses on them.</summary>
    public const int Networks = 5;

    /// <summary>Leaders mark updates as completed. An older leader would leave them "updating" forever.</summary>
    public const int UpdateProgress = 6;

    /// <summary>Rollback credentials, task notices, and agent abilities.</summary>
    public const int Images = 7;

    /// <summary>Task start times, update failures, rollback targets, global services, and jobs.</summary>
    public const int Lifecycle = 8;

    /// <summary>Secrets and configs, and services that reference them.</summary>
    public const int Secrets = 9;

    /// <summary>From this format on, all managers store the same events.</summary>
    public const int Events = Secrets;

    /// <summary>Event webhooks, deploy webhooks, and revisions created by a webhook.</summary>
    public const int Hooks = Secrets;

    /// <summary>Volumes, and the other records that version 0.3 added.</summary>
    public const int Volumes = 10;

    /// <summary>Standalone containers, and volumes that wait for their first one.</summary>
    public const int Standalones = 11;

    /// <summary>An older manager would resolve a pushed tag in a registry.</summary>
    public const int PushedImages = Standalones;

    /// <summary>Users, roles, namespaces, the security context, CA rotation and autolock.</summary>
    public const int Teams = 12;

    /// <summary>Domains, certificates, the mesh and network policies.</summary>
    public const int Gateway = 13;

    /// <summary>Pods, service names, and the moves and backups of volumes.</summary>
    public const int Pods = 14;

    /// <summary>Autoscaling, placement by usage, evictions under memory pressure, and queues.</summary>
    public const int Usage = 15;

    /// <summary>Plugins, secret drivers, and webhooks for NATS and Slack.</summary>
    public const int Plugins = 16;

    /// <summary>The records that version 0.4 added to keep data and availability through operations.</summary>
    public const int DataSafety = 17;

    /// <summary>The fields that version 0.5 added.</summary>
    public const int Version05 = 18;

    /// <summary>The lowest format that can represent the whole transaction.</summary>
    public static int Of(Transaction transaction)
    {
        var format = Math.Max(transaction.Format, Lowest);
        foreach (var change in transaction.Changes)
            format = Math.Max(
                change.Value is INamespaced { Namespace.Length: > 0 } ? Math.Max(format, Teams) : format,
                StoredKinds.Of(change.Table).RequiredFormat(change.Value));
        return format;
    }

    /// <summary>While a manager runs version 0.4 or earlier, the reason is stored only in the message.</summary>
    internal static UpdateStatus ToStore(UpdateStatus status, int level) =>
        level < Version05 ? status.WithMessage(status.Message) : status;

    /// <inheritdoc cref="ToStore(UpdateStatus, int)"/>
    internal static Node ToStore(Node node, int level) =>
        level < Version05 ? node with { Status = node.Status with { StoredConditions = null } } : node;

    // Each rule below tests the newest format first.

    internal static int OfCluster(Cluster cluster) => cluster switch
    {
        { Forks.IsEmpty: false } => Version05,
        { HostAccessIgnoredUntil: not null } => DataSafety,
        { Spec.PrometheusCredentials.Length: > 0 } => Usage,
        { Spec.Strategy: SchedulingStrategy.Usage } => Usage,
        { Rotation: not null } or { Successions.IsEmpty: false } or { TagKey.Length: > 0 } => Teams,
        { UnlockKey.Length: > 0 } or { Spec: { AutoLock: true } or { ForceRotate: not 0 } } => Teams,
        { LastNetwork: not 0 } or { Spec.AddressPools.IsEmpty: false } => Networks,
        { Spec: { SubnetSize: not Defaults.SubnetSize } or { DataPort: not Defaults.DataPort } } => Networks,
        _ => Lowest,
    };

    internal static int OfNode(Node node) => node switch
    {
        { Status.StoredConditions: not null } or { CloneAddress.Length: > 0 } => Version05,
        { Description.Networking.FailingRoutes.IsEmpty: false } => Version05,
        { Description.Networking.SilentPeers.IsEmpty: false } => Version05,
        { Description.Volumes: { } all } when all.Volumes.Any(
            vol => vol.Identity is { Successor: not null } or { Fork: not null }) => Version05,
        { Description.Volumes: { } listed } when listed.Volumes.Any(found => found.Identity is not null) => DataSafety,
        { Description.Volumes: { IsFromBackup: true } or { FormerNodeIds.IsEmpty: false } } => DataSafety,
        { Description.Networking.ProxyError.Length: > 0 } => Gateway,
        { Tls: not null } => Teams,
        { Description.Networking: { Routes.IsEmpty: false } or { SupportsExtraSubnets: true } } => Volumes,
        { Description.Volumes: not null } or { Status.IsDataPathDown: true } => Volumes,
        { Description.Abilities: not AgentAbilities.None } => Images,
        { Number: not 0 } or { Description.Networking: not null } => Networks,
        _ => Lowest,
    };

    internal static int OfNetwork(SwarmNetwork network) =>
        !network.SharedWith.IsEmpty ? Teams : network.ExtraSubnets.IsEmpty ? Networks : Volumes;

    internal static int OfNamespace(ClusterNamespace space) => space.Queue is null ? Teams : Usage;

    internal static int OfVolume(Volume volume) => volume switch
    {
        { IsTombstone: true } => Version05,
        { Hold: { MaxDowntime: not null } or { IsBroken: true } } or { StoredGeneration: > 0 } => DataSafety,
        { Hold.IsLoading: true } => DataSafety,
        { Hold: not null } or { IsIncomplete: true } or { Origin.Length: > 0 } => Pods,
        _ => Volumes,
    };

    internal static int OfPlacement(PlacementRecord row) => row.Home is null ? Volumes : DataSafety;

    internal static int OfBackupPolicy(BackupPolicy policy) => policy switch
    {
        { Checks.IsEmpty: false } => Version05,
        { Stack.Length: > 0 } or { IsAdopted: true } => DataSafety,
        { Settings: { DumpsOneMember: true } or { RestoreCommand.IsEmpty: false } } => DataSafety,
        _ => Pods,
    };

    internal static int OfBackupRun(BackupRun run) => run switch
    {
        { CopiesFiles: true } or { UsesScratchService: true } or { FailedIn: not null } => Version05,
        { Removed.IsEmpty: false } or { Note.Length: > 0 } or { IsCancelled: true } => Version05,
        { Member: not null } or { LoadsNewCopy: true } => DataSafety,
        { Settings: { DumpsOneMember: true } or { RestoreCommand.IsEmpty: false } } => DataSafety,
        { Group.Length: > 0 } or { AcceptsData: true } or { IsAlone: true } => DataSafety,
        { ForbiddenVolumes.IsEmpty: false } or { IsOnNetworkStorage: true } => DataSafety,
        _ => Pods,
    };

    internal static int OfFile(TaskFile file) =>
        file.Driver is not null ? Plugins : TemplatedFiles.HasPodFields(file) ? Pods : Secrets;

    internal static int OfGateway(GatewaySettings settings) => settings.Placement is null ? Gateway : DataSafety;

    internal static int OfIdentityProvider(IdentityProvider provider) => provider.AddsOfflineScope ? Version05 : Teams;

    internal static int OfHook(Hook hook) => hook switch
    {
        { Heartbeat: not null } => Version05,
        { Target: not HookTarget.Http } => Plugins,
        _ => Hooks,
    };

    internal static int OfContainer(AttachedContainer container) => container.Names.IsEmpty ? Networks : Volumes;

    internal static int OfService(Service service) => Math.Max(OfSpec(service.Spec), service switch
    {
        { UpdateStatus: { StoredReason: not UpdateReason.None } or { StoredWait.Length: > 0 } } => Version05,
        { AwaitedTasks.IsEmpty: false } or { ManualMaintenance.IsEmpty: false } => Version05,
        { PendingRoutes.IsEmpty: false } or { FormerRoutes: not null } => Version05,
        { PrimaryAddresses.IsEmpty: false } => DataSafety,
        { UpdateStatus: { From: not null } or { Slots: not 0 } } or { Job: not null } => Lifecycle,
        { PreviousRegistryAuth.Length: > 0 } => Images,
        { VirtualAddresses.IsEmpty: false } or { IngressPorts.IsEmpty: false } => Networks,
        _ => Lowest,
    });

    internal static int OfRevision(ServiceRevision revision) => Math.Max(OfSpec(revision.Spec), revision switch
    {
        { DeferredStop: not null } => Version05,
        { FormerNodes.IsEmpty: false } => DataSafety,
        { MadeBy.Length: > 0 } => Hooks,
        _ => Lowest,
    });

    internal static int OfStackRevision(StackRevision revision) =>
        revision.Deployment is null && revision.BuiltImages.IsEmpty
        && revision.Services.All(service => service.RolledBackImage is null)
            ? DataSafety
            : Version05;

    internal static int OfTask(ServiceTask task) => task switch
    {
        { Status: { StoredDetails: not null } or { StoredTrial: not TrialHolder.None } } => Version05,
        { Status: { HasUnappliedUploads: true } or { AwaitsLongRequest: true } } => Version05,
        { Eviction.StoredCause: not StopCause.Unknown } or { Status.OutOfMemoryAt: not null } => Version05,
        { Status.Suspension.WasKilled: true } => Version05,
        { StartsAfter: not null } or { IsIsolated: true } => DataSafety,
        { Status.IsPrimary: true } or { PromotionIndex: > 0 } => DataSafety,
        { Suspension: not null } or { Status: { Suspension: not null } or { Restarts: > 0 } } => DataSafety,
        { Status: { ImageVolumes.IsEmpty: false } or { IsRestarting: true } } => DataSafety,
        { Nomination: not null } => Usage,
        { Status.Containers.IsEmpty: false } or { Restart.IsFirstStart: true } => Pods,
        { Status.Detected: not null } => Gateway,
        { RunningSince: not null } or { OnlyNode: not null } or { Run: not 0 } => Lifecycle,
        { Eviction.Drains: true } or { Restart: { UpdateFailedAt: not null } or { Failed: not 0 } } => Lifecycle,
        { Status.Notice.Length: > 0 } => Images,
        { Addresses.IsEmpty: false } => Networks,
        _ => Lowest,
    };

    private static int OfSpec(ServiceSpec spec) => spec switch
    {
        { HasAutomaticOrder: true } => DataSafety,
        _ when spec.Template.HasUploads() => DataSafety,
        _ when PodFeatures.FirstOf(spec.Template) is not null => Pods,
        { Namespace.Length: > 0 } => Teams,
        { Restrictions: not HostRestrictions.None } or { Template.Container.Profiles: not null } => Teams,
        { MatchesEitherDay: true } or { Template.Container.NoNewPrivileges: true } => Volumes,
        { Template.Container.NamesFiles: true } => Secrets,
        { Template.Networks.IsEmpty: false } => Networks,
        _ => Lowest,
    };
}
