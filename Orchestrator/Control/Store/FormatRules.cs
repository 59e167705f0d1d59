using Orchestrator.Core.Names;

namespace Orchestrator.Control.Store;

/// <summary>
/// The storage format that a transaction needs. During an upgrade, managers write only what the oldest one can read.
/// Newer formats are rejected until the state's <see cref="StateSnapshot.Format"/> has risen. Pure.
/// </summary>
public static class FormatRules
{
    public static int Of(Transaction transaction)
    {
        var format = Math.Max(transaction.Format, Formats.Lowest);
        foreach (var change in transaction.Changes)
            format = Math.Max(
                change.Value is INamespaced { Namespace.Length: > 0 } ? Math.Max(format, Formats.Teams) : format,
                StoredKinds.Of(change.Table).RequiredFormat(change.Value));
        return format;
    }

    /// <summary>Clears the structured reason while a manager runs version 0.4 or earlier. The message stays.</summary>
    internal static UpdateStatus ToStore(UpdateStatus status, int format) =>
        format < Formats.Version05 ? status.WithMessage(status.Message, reason: UpdateReason.None) : status;

    /// <summary>Clears the structured conditions while a manager runs version 0.4 or earlier.</summary>
    public static Node ToStore(Node node, int format) =>
        format < Formats.Version05 ? node with { Status = node.Status with { StoredConditions = null } } : node;

    // Each pattern tests for a field or value that older formats lack, newest format first. Formats are numbers, named
    // after a release or a feature. From newest to oldest: Version05, DataSafety (version 0.4), Plugins, Usage
    // (autoscaling and queues), Pods, Gateway, Teams (users and namespaces), Volumes, Secrets and Hooks (webhooks),
    // Lifecycle (jobs and updates), Images, Networks, Lowest.

    internal static int OfCluster(Cluster cluster) => cluster switch
    {
        { Restores.IsEmpty: false } => Formats.Version05, // restores from a cluster backup
        { HostAccessIgnoredUntil: not null } => Formats.DataSafety,
        { Spec.PrometheusCredentials.Length: > 0 } => Formats.Usage,
        { Spec.Strategy: SchedulingStrategy.Usage } => Formats.Usage,
        { Rotation: not null } or { CrossSignatures.IsEmpty: false } or { TagKey.Length: > 0 } => Formats.Teams,
        { UnlockKey.Length: > 0 } or { Spec: { AutoLock: true } or { ForceRotate: not 0 } } => Formats.Teams,
        { LastNetwork: not 0 } or { Spec.AddressPools.IsEmpty: false } => Formats.Networks,
        { Spec: { SubnetSize: not Defaults.SubnetSize } or { DataPort: not Defaults.DataPort } } => Formats.Networks,
        _ => Formats.Lowest,
    };

    internal static int OfNode(Node node) => node switch
    {
        { Status.StoredConditions: not null } or { CloneAddress.Length: > 0 } => Formats.Version05, // a duplicate node
        { Description.Networking.FailingRoutes.IsEmpty: false } => Formats.Version05,
        { Description.Networking.UnreachablePeers.IsEmpty: false } => Formats.Version05,
        { Description.Volumes: { } all } when all.Volumes.Any(
            vol => vol.Identity is { Successor: not null } or { RestoreId: not null }) => Formats.Version05,
        { Description.Volumes: { } listed } when listed.Volumes.Any(found => found.Identity is not null) =>
            Formats.DataSafety,
        { Description.Volumes: { IsFromBackup: true } or { FormerNodeIds.IsEmpty: false } } => Formats.DataSafety,
        { Description.Networking.ProxyError.Length: > 0 } => Formats.Gateway,
        { Tls: not null } => Formats.Teams,
        { Description.Networking: { Routes.IsEmpty: false } or { SupportsExtraSubnets: true } } => Formats.Volumes,
        { Description.Volumes: not null } or { Status.IsDataPathDown: true } => Formats.Volumes,
        { Description.Capabilities: not AgentCapabilities.None } => Formats.Images,
        { Number: not 0 } or { Description.Networking: not null } => Formats.Networks,
        _ => Formats.Lowest,
    };

    internal static int OfNetwork(SwarmNetwork network) =>
        !network.SharedWith.IsEmpty ? Formats.Teams : network.ExtraSubnets.IsEmpty ? Formats.Networks : Formats.Volumes;

    internal static int OfNamespace(ClusterNamespace ns) => ns.Queue is null ? Formats.Teams : Formats.Usage;

    internal static int OfVolume(Volume volume) => volume switch
    {
        { IsTombstone: true } => Formats.Version05,
        { Lock: { MaxDowntime: not null } or { IsBroken: true } } or { StoredGeneration: > 0 } => Formats.DataSafety,
        { Lock.IsLoading: true } => Formats.DataSafety, // a restore is loading a database dump
        { Lock: not null } or { IsIncomplete: true } or { StoredDataId.Length: > 0 } => Formats.Pods,
        _ => Formats.Volumes,
    };

    internal static int OfPlacement(PlacementRecord row) => row.Pin is null ? Formats.Volumes : Formats.DataSafety;

    internal static int OfBackupPolicy(BackupPolicy policy) => policy switch
    {
        { Checks.IsEmpty: false } => Formats.Version05,
        { Stack.Length: > 0 } or { IsAdopted: true } => Formats.DataSafety,
        { Settings: { DumpsOneReplica: true } or { RestoreCommand.IsEmpty: false } } => Formats.DataSafety,
        _ => Formats.Pods,
    };

    internal static int OfBackupRun(BackupRun run) => run switch
    {
        { CopiesFiles: true } or { UsesTemporaryService: true } or { FailedIn: not null } => Formats.Version05,
        { Removed.IsEmpty: false } or { Note.Length: > 0 } or { IsCancelled: true } => Formats.Version05,
        { Replica: not null } or { LoadsIntoNewVolume: true } => Formats.DataSafety,
        { Settings: { DumpsOneReplica: true } or { RestoreCommand.IsEmpty: false } } => Formats.DataSafety,
        { Group.Length: > 0 } or { AcceptsData: true } or { SkipsSiblingVolumes: true } => Formats.DataSafety,
        { ForbiddenVolumes.IsEmpty: false } or { IsOnNetworkStorage: true } => Formats.DataSafety,
        _ => Formats.Pods,
    };

    internal static int OfFile(SecretOrConfig file) =>
        file.Driver is not null ? Formats.Plugins : TemplatedFiles.HasPodFields(file) ? Formats.Pods : Formats.Secrets;

    internal static int OfGateway(GatewaySettings settings) =>
        settings.Placement is null ? Formats.Gateway : Formats.DataSafety;

    internal static int OfIdentityProvider(IdentityProvider provider) =>
        provider.AddsOfflineScope ? Formats.Version05 : Formats.Teams;

    internal static int OfWebhook(EventWebhook webhook) => webhook switch
    {
        { Heartbeat: not null } => Formats.Version05,
        { Target: not WebhookTarget.Http } => Formats.Plugins,
        _ => Formats.Hooks,
    };

    internal static int OfContainer(AttachedContainer container) =>
        container.Names.IsEmpty ? Formats.Networks : Formats.Volumes;

    internal static int OfService(Service service) => Math.Max(OfSpec(service.Spec), service switch
    {
        { UpdateStatus: { StoredReason: not UpdateReason.None } or { StoredWait.Length: > 0 } } => Formats.Version05,
        { AwaitedTasks.IsEmpty: false } or { ManualMaintenance.IsEmpty: false } => Formats.Version05,
        { PendingRoutes.IsEmpty: false } or { FormerRoutes: not null } => Formats.Version05,
        { PrimaryAddresses.IsEmpty: false } => Formats.DataSafety,
        { UpdateStatus: { From: not null } or { Slots: not 0 } } or { Job: not null } => Formats.Lifecycle,
        { PreviousRegistryAuth.Length: > 0 } => Formats.Images,
        { VirtualAddresses.IsEmpty: false } or { IngressPorts.IsEmpty: false } => Formats.Networks,
        _ => Formats.Lowest,
    });

    internal static int OfRevision(ServiceRevision revision) => Math.Max(OfSpec(revision.Spec), revision switch
    {
        { DeferredStop: not null } => Formats.Version05,
        { FormerNodes.IsEmpty: false } => Formats.DataSafety,
        { Author.Length: > 0 } => Formats.Hooks,
        _ => Formats.Lowest,
    });

    internal static int OfStackRevision(StackRevision revision) =>
        revision.Deployment is null && revision.BuiltImages.IsEmpty
        && revision.Services.All(service => service.RolledBackImage is null)
            ? Formats.DataSafety
            : Formats.Version05;

    internal static int OfTask(ServiceTask task) => task switch
    {
        { Status: { StoredDetails: not null } or { StoredMinReady: not MinReadyKind.None } } => Formats.Version05,
        { Status: { HasUnappliedUploads: true } or { AwaitsLongRequest: true } } => Formats.Version05,
        { Eviction.StoredCause: not StopCause.Unknown } or { Status.OutOfMemoryAt: not null } => Formats.Version05,
        { Status.Suspension.WasKilled: true } => Formats.Version05,
        { StartsAfter: not null } or { IsIsolated: true } => Formats.DataSafety,
        { Status.IsPrimary: true } or { PromotionIndex: > 0 } => Formats.DataSafety,
        { Suspension: not null } or { Status: { Suspension: not null } or { Restarts: > 0 } } => Formats.DataSafety,
        { Status: { ImageVolumes.IsEmpty: false } or { IsRestarting: true } } => Formats.DataSafety,
        { Nomination: not null } => Formats.Usage,
        { Status.Containers.IsEmpty: false } or { Restart.IsFirstStart: true } => Formats.Pods,
        { Status.Detected: not null } => Formats.Gateway, // detected container ports
        { RunningSince: not null } or { PinnedNode: not null } or { Run: not 0 } => Formats.Lifecycle,
        { Eviction.IsDrain: true } or { Restart: { UpdateFailedAt: not null } or { Failed: not 0 } } =>
            Formats.Lifecycle,
        { Status.Notice.Length: > 0 } => Formats.Images, // an informational message
        { Addresses.IsEmpty: false } => Formats.Networks,
        _ => Formats.Lowest,
    };

    private static int OfSpec(ServiceSpec spec) => spec switch
    {
        { HasAutomaticOrder: true } => Formats.DataSafety,
        _ when spec.Template.HasUploads() => Formats.DataSafety,
        _ when PodFeatures.FirstUsedBy(spec.Template) is not null => Formats.Pods,
        { Namespace.Length: > 0 } => Formats.Teams,
        { Restrictions: not HostRestrictions.None } or { Template.Container.Profiles: not null } => Formats.Teams,
        { MatchesEitherDay: true } or { Template.Container.NoNewPrivileges: true } => Formats.Volumes,
        { Template.Container.UsesFiles: true } => Formats.Secrets,
        { Template.Networks.IsEmpty: false } => Formats.Networks,
        _ => Formats.Lowest,
    };
}
