namespace Orchestrator.Control.Store;

/// <summary>The store's schema: the name and the event rules of each table.</summary>
public static class StoredKinds
{
    public static readonly StoredKind<Cluster> Clusters = new(Table.Clusters, "cluster")
    {
        Events = EventRules.Clusters,
    };

    public static readonly StoredKind<Node> Nodes = new(Table.Nodes, "node")
    {
        Events = EventRules.Nodes,
    };

    public static readonly StoredKind<SwarmNetwork> Networks = new(Table.Networks, "network")
    {
        Events = EventRules.Lifecycle<SwarmNetwork>(network => network.Spec.Name),
    };

    public static readonly StoredKind<Secret> Secrets = new(Table.Secrets, "secret")
    {
        Events = EventRules.Lifecycle<Secret>(secret => secret.Name),
    };

    public static readonly StoredKind<Config> Configs = new(Table.Configs, "config")
    {
        Events = EventRules.Lifecycle<Config>(config => config.Name),
    };

    public static readonly StoredKind<EventWebhook> EventWebhooks = new(Table.Hooks, "webhook");

    public static readonly StoredKind<Service> Services = new(Table.Services, "service")
    {
        Events = EventRules.Services,
    };

    public static readonly StoredKind<DeployWebhook> DeployWebhooks = new(Table.ServiceHooks, "deploy webhook");

    public static readonly StoredKind<Volume> Volumes = new(Table.Volumes, "volume")
    {
        Events = EventRules.Volumes,
    };

    public static readonly StoredKind<ServiceRevision> Revisions = new(Table.Revisions, "revision");

    public static readonly StoredKind<ServiceTask> Tasks = new(Table.Tasks, "task")
    {
        Events = EventRules.Tasks,
    };

    public static readonly StoredKind<AttachedContainer> Containers = // non-task containers on attachable networks
        new(Table.Containers, "container");

    public static readonly StoredKind<WebUiToken> WebUiTokens = new(Table.PageTokens, "web UI token");

    public static readonly StoredKind<PlacementRecord> Placements = new(Table.Placements, "placement");

    public static readonly StoredKind<StandaloneContainer> Standalones = // placed by a manager for docker run
        new(Table.Standalones, "standalone container");

    public static readonly StoredKind<UnplacedVolume> UnplacedVolumes =
        new(Table.UnplacedVolumes, "unplaced volume"); // defined, but not yet created on a node

    /// <summary>A single row that each container placement updates, so that concurrent placements conflict.</summary>
    public static readonly StoredKind<StandaloneSequence> StandaloneSequences =
        new(Table.StandaloneSequences, "placement sequence");

    public static readonly StoredKind<ClusterNamespace> Namespaces = new(Table.Namespaces, "namespace")
    {
        Events = QueueEvents.Settings,
    };

    public static readonly StoredKind<User> Users = new(Table.Users, "user");

    public static readonly StoredKind<CustomRole> Roles = new(Table.Roles, "role");

    public static readonly StoredKind<AccessSettings> Access = new(Table.AccessSettings, "access setting");

    public static readonly StoredKind<IdentityProvider> IdentityProviders =
        new(Table.IdentityProviders, "identity provider");

    public static readonly StoredKind<ServiceAccount> ServiceAccounts = new(Table.ServiceAccounts, "service account");

    public static readonly StoredKind<GatewaySettings> Gateway = new(Table.GatewaySettings, "gateway setting");

    public static readonly StoredKind<DomainCertificate> Certificates =
        new(Table.Certificates, "certificate") { Events = CertificateEvents.Rule };

    public static readonly StoredKind<AcmeSettings> Acme = new(Table.AcmeSettings, "ACME setting");

    public static readonly StoredKind<AcmeAccount> AcmeAccounts = new(Table.AcmeAccounts, "ACME account");

    public static readonly StoredKind<InternalCa> InternalCas = new(Table.InternalCas, "internal CA");

    public static readonly StoredKind<ServiceNameRecord> ServiceNames = new( // like Kubernetes Services
        Table.ServiceNames, "service-name")
    {
        Events = EventRules.Lifecycle<ServiceNameRecord>(name => name.Spec.Name),
    };

    public static readonly StoredKind<VolumeMove> VolumeMoves =
        new(Table.VolumeMoves, "volume-move") { Events = VolumeMoveEvents.Rule };

    public static readonly StoredKind<BackupPolicy> BackupPolicies = new(Table.BackupPolicies, "backup-policy")
    {
        Events = BackupEvents.Policies,
    };

    public static readonly StoredKind<BackupRun> BackupRuns = new(Table.BackupRuns, "backup")
    {
        Events = BackupEvents.Runs,
    };

    public static readonly StoredKind<AutoscaleRecord> Autoscalers =
        new(Table.Autoscalers, "autoscaler") { Events = AutoscaleEvents.Rule };

    public static readonly StoredKind<PluginRecord> Plugins =
        new(Table.Plugins, "plugin") { Events = PluginEvents.Rule };

    public static readonly StoredKind<StackRevision> StackRevisions = new(Table.StackRevisions, "stack revision");

    public static readonly StoredKind<PrunedFile> PrunedFiles =
        new(Table.PrunedFiles, "pruned file"); // pruned secrets and configs, kept for a rollback

    public static readonly StoredKind<OpenProblem> Problems =
        new(Table.Problems, ProblemEvents.Type) { Events = ProblemEvents.Rule }; // active alerts

    public static readonly StoredKind<StackPathTable> StackPathTables = new(Table.StackPathTables, "path table");

    public static readonly StoredKind<TransactionPart> TransactionParts =
        new(Table.TransactionParts, "transaction part");

    public static readonly StoredKind<RouteSequence> RouteSequences = new(Table.RouteSequences, "route sequence");

    public static readonly StoredKind<BuildRecord> Builds = new(Table.Builds, "build");

    public static readonly StoredKind<KnownRepository> Repositories = new(Table.Repositories, "backup repository");

    public static readonly StoredKind<ReleasedRules> ReleasedRules = new(Table.ReleasedRules, "released rule");

    /// <summary>In snapshot order, parents before children. Append new kinds.</summary>
    public static readonly ImmutableArray<StoredKind> All =
    [
        Clusters, Nodes, Networks, Secrets, Configs, EventWebhooks, Services, DeployWebhooks, Volumes, Revisions, Tasks,
        Containers, WebUiTokens, Placements, Standalones, UnplacedVolumes, StandaloneSequences, Namespaces, Roles,
        Users, Access, IdentityProviders, ServiceAccounts, Gateway, Certificates, Acme, AcmeAccounts, InternalCas,
        ServiceNames, VolumeMoves, BackupPolicies, BackupRuns, Autoscalers, Plugins, StackRevisions, PrunedFiles,
        Problems, StackPathTables, TransactionParts, RouteSequences, Builds, Repositories, ReleasedRules,
    ];

    public static readonly ImmutableArray<StoredKind> ByTable = [.. All.OrderBy(kind => (int)kind.Table)];

    public static IEnumerable<StoredKind> WithEvents => All.Where(kind => kind.Events is { Actions.IsEmpty: false });

    public static StoredKind Of(Table table) => ByTable[(int)table];

    public static StoredKind Of(IStoreObject value)
    {
        if (value is ServiceTask) // fast path: most changes are task changes
            return Tasks;
        foreach (var kind in ByTable)
            if (kind.RecordType == value.GetType())
                return kind;
        throw new InvariantException($"{value.GetType().Name} has no descriptor in {nameof(StoredKinds)}");
    }
}
