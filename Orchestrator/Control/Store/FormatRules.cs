namespace Orchestrator.Control.Store;

/// <summary>Computes the storage format version that a transaction needs. During an upgrade, managers write only what
/// the oldest one can read, so a version above <see cref="StateSnapshot.Format"/> is rejected. Pure.</summary>
public static class FormatRules
{
    // The format versions, by their numbers. V17 belongs to release 0.4, V18 to 0.5, and V19 to 0.6.
    private const int V5 = Formats.Networks, V7 = Formats.Images, V8 = Formats.Lifecycle, V9 = Formats.Secrets;
    private const int V10 = Formats.Volumes, V12 = Formats.Teams, V13 = Formats.Gateway, V14 = Formats.Pods;
    private const int V15 = Formats.Usage, V16 = Formats.Plugins, V17 = Formats.DataSafety, V18 = Formats.Version05;
    private const int V19 = Formats.Version06;

    public static int Of(Transaction transaction)
    {
        var format = Math.Max(transaction.Format, Formats.Lowest);
        foreach (var change in transaction.Changes)
            format = Math.Max(
                change.Value is INamespaced { Namespace.Length: > 0 } ? Math.Max(format, V12) : format,
                StoredKinds.Of(change.Table).RequiredFormat(change.Value));
        return format;
    }

    /// <summary>Clears the structured reason while a manager runs version 0.4 or earlier. The message stays.</summary>
    internal static UpdateStatus ToStore(UpdateStatus status, int format) =>
        format < V18 ? status.WithMessage(status.Message, reason: UpdateReason.None) : status;

    /// <summary>Clears the structured conditions while a manager runs version 0.4 or earlier.</summary>
    public static Node ToStore(Node node, int format) =>
        format < V18 ? node with { Status = node.Status with { StoredConditions = null } } : node;

    // Each rule returns the version that introduced the newest field or value that the object uses.
    // A field named StoredX is the serialized form of X, which stays unset while an older manager must read it.

    internal static int OfCluster(Cluster cluster) => cluster switch
    {
        { Restores.IsEmpty: false } => V18, // restores from a cluster backup
        { HostAccessIgnoredUntil: not null } => V17,
        { Spec.PrometheusCredentials.Length: > 0 } => V15,
        { Spec.Strategy: SchedulingStrategy.Usage } => V15,
        { Rotation: not null } or { CrossSignatures.IsEmpty: false } => V12, // CA rotation
        { TagKey.Length: > 0 } => V12, // the key that signs the tags of pushed images
        { UnlockKey.Length: > 0 } or { Spec: { AutoLock: true } or { ForceRotate: not 0 } } => V12,
        { LastNetwork: not 0 } or { Spec.AddressPools.IsEmpty: false } => V5,
        { Spec: { SubnetSize: not Defaults.SubnetSize } or { DataPort: not Defaults.DataPort } } => V5,
        _ => Formats.Lowest,
    };

    internal static int OfNode(Node node) => node switch
    {
        { Status.StoredConditions: not null } or { CloneAddress.Length: > 0 } => V18, // two hosts use one node ID
        { Description.Networking.FailingRoutes.IsEmpty: false } => V18,
        { Description.Networking.UnreachablePeers.IsEmpty: false } => V18,
        { Description.Volumes: { } all } when all.Volumes.Any(
            vol => vol.Identity is { Successor: not null } or { RestoreId: not null }) => V18,
        { Description.Volumes: { } all } when all.Volumes.Any(vol => vol.Identity is not null) => V17,
        { Description.Volumes: { IsFromBackup: true } or { FormerNodeIds.IsEmpty: false } } => V17,
        { Description.Networking.ProxyError.Length: > 0 } => V13,
        { Tls: not null } => V12,
        { Description.Networking: { Routes.IsEmpty: false } or { SupportsExtraSubnets: true } } => V10,
        { Description.Volumes: not null } or { Status.IsDataPathDown: true } => V10,
        { Description.Capabilities: not AgentCapabilities.None } => V7,
        { Number: not 0 } or { Description.Networking: not null } => V5,
        _ => Formats.Lowest,
    };

    internal static int OfNetwork(SwarmNetwork network) => network switch
    {
        { SharedWith.IsEmpty: false } => V12,
        { ExtraSubnets.IsEmpty: false } => V10,
        _ => V5,
    };

    internal static int OfNamespace(ClusterNamespace ns) => ns.Queue is null ? V12 : V15;

    internal static int OfVolume(Volume volume) => volume switch
    {
        { Rewinds.IsEmpty: false } => V19,
        { IsTombstone: true } => V18,
        { Lock.IsBroken: true } => V17, // a task has resumed although its volume was locked
        { Lock.MaxDowntime: not null } or { StoredGeneration: > 0 } => V17,
        { Lock.IsLoading: true } => V17, // a restore is loading a database dump
        { Lock: not null } or { IsIncomplete: true } or { StoredDataId.Length: > 0 } => V14,
        _ => V10,
    };

    internal static int OfPlacement(PlacementRecord row) => row.Pin is null ? V10 : V17;

    internal static int OfBackupPolicy(BackupPolicy policy) => policy switch
    {
        { Checks.IsEmpty: false } => V18,
        { Stack.Length: > 0 } or { IsAdopted: true } => V17, // a stack declares it, or has taken it over
        { Settings: { DumpsOneReplica: true } or { RestoreCommand.IsEmpty: false } } => V17,
        _ => V14,
    };

    internal static int OfBackupRun(BackupRun run) => run switch
    {
        { CopiedSiblings.IsEmpty: false } or { SnapshotAt: not null } => V19,
        { CopiesFiles: true } or { UsesTemporaryService: true } or { FailedIn: not null } => V18,
        { Removed.IsEmpty: false } or { Note.Length: > 0 } or { IsCancelled: true } => V18,
        { IsRepositoryLost: true } => V18,
        { Replica: not null } or { LoadsIntoNewVolume: true } => V17, // database dumps
        { Settings: { DumpsOneReplica: true } or { RestoreCommand.IsEmpty: false } } => V17,
        { Group.Length: > 0 } or { SkipsSiblingVolumes: true } => V17, // consistency groups
        { AcceptsData: true } => V17, // the user has overridden the data loss check
        { ForbiddenVolumes.IsEmpty: false } or { IsOnNetworkStorage: true } => V17,
        _ => V14,
    };

    internal static int OfFile(SecretOrConfig secretOrConfig) => secretOrConfig switch
    {
        { Driver: not null } => V16,
        _ when TemplatedFiles.IsExtended(secretOrConfig) => V19,
        _ when TemplatedFiles.HasPodFields(secretOrConfig) => V14,
        _ => V9,
    };

    internal static int OfGateway(GatewaySettings settings) => settings.Placement is null ? V13 : V17;

    internal static int OfIdentityProvider(IdentityProvider provider) => provider.AddsOfflineScope ? V18 : V12;

    internal static int OfWebhook(EventWebhook webhook) => webhook switch
    {
        { Heartbeat: not null } => V18,
        { Target: not WebhookTarget.Http } => V16,
        _ => V9,
    };

    internal static int OfContainer(AttachedContainer container) => container.Names.IsEmpty ? V5 : V10;

    internal static int OfService(Service service) => Math.Max(OfSpec(service.Spec), service switch
    {
        { OneShot: not null } => V19,
        { UpdateStatus.StoredReason: not UpdateReason.None } => V18,
        { UpdateStatus.StoredWait.Length: > 0 } => V18, // what a canary analysis waits for
        { AwaitedTasks.IsEmpty: false } or { ManualMaintenance.IsEmpty: false } => V18,
        { PendingRoutes.IsEmpty: false } or { FormerRoutes: not null } => V18,
        { PrimaryAddresses.IsEmpty: false } => V17,
        { UpdateStatus: { From: not null } or { Slots: not 0 } } or { Job: not null } => V8,
        { PreviousRegistryAuth.Length: > 0 } => V7,
        { VirtualAddresses.IsEmpty: false } or { IngressPorts.IsEmpty: false } => V5,
        _ => Formats.Lowest,
    });

    internal static int OfRevision(ServiceRevision revision) => Math.Max(OfSpec(revision.Spec), revision switch
    {
        { StoredDefaults: not null } => V19,
        { DeferredStop: not null } => V18, // a removed service runs until its dependents have stopped
        { FormerNodes.IsEmpty: false } => V17,
        { Author.Length: > 0 } => V9,
        _ => Formats.Lowest,
    });

    internal static int OfStackRevision(StackRevision revision) => revision switch
    {
        { TagBaselines.IsEmpty: false } or { Commit: not null } or { ClientLogin.Length: > 0 } => V19,
        { StartedOneShots.IsEmpty: false } => V19,
        { Deployment: { UploadServices.IsEmpty: false } or { Hint.Length: > 0 } } => V19,
        { Deployment: not null } or { BuiltImages.IsEmpty: false } => V18,
        _ when revision.Services.Any(service => service.RolledBackImage is not null) => V18,
        _ => V17,
    };

    internal static int OfTask(ServiceTask task) => task switch
    {
        { Status: { StoredDetails: not null } or { StoredMinReady: not MinReadyKind.None } } => V18,
        { Status: { HasUnappliedUploads: true } or { AwaitsLongRequest: true } } => V18,
        { Eviction.StoredCause: not StopCause.Unknown } or { Status.OutOfMemoryAt: not null } => V18,
        { Status.Suspension.WasKilled: true } => V18,
        { StartsAfter: not null } or { IsIsolated: true } => V17,
        { Status.IsPrimary: true } or { PromotionIndex: > 0 } => V17,
        { Suspension: not null } or { Status: { Suspension: not null } or { Restarts: > 0 } } => V17,
        { Status: { ImageVolumes.IsEmpty: false } or { IsRestarting: true } } => V17,
        { Nomination: not null } => V15, // like a pod's nominatedNodeName
        { Status.Containers.IsEmpty: false } or { Restart.IsFirstStart: true } => V14,
        { Status.Detected: not null } => V13, // detected container ports
        { RunningSince: not null } or { PinnedNode: not null } or { Run: not 0 } => V8,
        { Eviction.IsDrain: true } or { Restart: { UpdateFailedAt: not null } or { Failed: not 0 } } => V8,
        { Status.Notice.Length: > 0 } => V7, // an informational message
        { Addresses.IsEmpty: false } => V5,
        _ => Formats.Lowest,
    };

    private static int OfSpec(ServiceSpec spec) => spec switch
    {
        _ when TmpfsFlags.AreUsedBy(spec.Template) => V19,
        { HasAutomaticOrder: true } => V17, // updates may default to start-first
        _ when spec.Template.HasUploads() => V17,
        _ when PodFeatures.FirstUsedBy(spec.Template) is not null => V14,
        { Namespace.Length: > 0 } => V12,
        { Restrictions: not HostRestrictions.None } or { Template.Container.Profiles: not null } => V12,
        { MatchesEitherDay: true } => V10, // its cron schedule matches the day of month or the weekday
        { Template.Container.NoNewPrivileges: true } => V10,
        { Template.Container.UsesFiles: true } => V9, // it mounts secrets or configs
        { Template.Networks.IsEmpty: false } => V5,
        _ => Formats.Lowest,
    };
}
