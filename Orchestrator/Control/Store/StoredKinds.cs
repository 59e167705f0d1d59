namespace Orchestrator.Control.Store;

/// <summary>The store's schema: per table, its name, the log format that introduced it, and its event rules.</summary>
public static class StoredKinds
{
    /// <summary>The newest log format. Raise it for every new kind or field: an older manager would skip an unknown
    /// field, and its state would diverge. Lower formats stay readable. Each format is named after a release or a
    /// feature: Teams added namespaces and RBAC, and DataSafety added the records of release 0.4.</summary>
    public const int CurrentFormat = Formats.Version06;

    public static readonly StoredKind<Cluster> Clusters =
        new(Table.Clusters, "cluster", Formats.Lowest) { FieldFormat = FormatRules.OfCluster };

    public static readonly StoredKind<Node> Nodes = new(Table.Nodes, "node", Formats.Lowest)
    {
        FieldFormat = FormatRules.OfNode,
        Events = EventRules.Nodes,
    };

    public static readonly StoredKind<SwarmNetwork> Networks = new(Table.Networks, "network", Formats.Networks)
    {
        FieldFormat = FormatRules.OfNetwork,
        Events = EventRules.Lifecycle<SwarmNetwork>(network => network.Spec.Name),
    };

    public static readonly StoredKind<Secret> Secrets = new(Table.Secrets, "secret", Formats.Secrets)
    {
        FieldFormat = FormatRules.OfFile, // secrets and configs share their rules, as both are mounted as files
        Events = EventRules.Lifecycle<Secret>(secret => secret.Name),
    };

    public static readonly StoredKind<Config> Configs = new(Table.Configs, "config", Formats.Secrets)
    {
        FieldFormat = FormatRules.OfFile,
        Events = EventRules.Lifecycle<Config>(config => config.Name),
    };

    public static readonly StoredKind<EventWebhook> EventWebhooks =
        new(Table.Hooks, "webhook", Formats.Hooks) { FieldFormat = FormatRules.OfWebhook };

    public static readonly StoredKind<Service> Services = new(Table.Services, "service", Formats.Lowest)
    {
        FieldFormat = FormatRules.OfService,
        Events = EventRules.Services,
    };

    public static readonly StoredKind<DeployWebhook> DeployWebhooks =
        new(Table.ServiceHooks, "deploy webhook", Formats.Hooks);

    public static readonly StoredKind<Volume> Volumes = new(Table.Volumes, "volume", Formats.Volumes)
    {
        FieldFormat = FormatRules.OfVolume,
        Events = EventRules.Volumes,
    };

    public static readonly StoredKind<ServiceRevision> Revisions =
        new(Table.Revisions, "revision", Formats.Lowest) { FieldFormat = FormatRules.OfRevision };

    public static readonly StoredKind<ServiceTask> Tasks = new(Table.Tasks, "task", Formats.Lowest)
    {
        FieldFormat = FormatRules.OfTask,
        Events = EventRules.Tasks,
    };

    public static readonly StoredKind<AttachedContainer> Containers = // non-task containers on attachable networks
        new(Table.Containers, "container", Formats.Networks) { FieldFormat = FormatRules.OfContainer };

    public static readonly StoredKind<WebUiToken> WebUiTokens = new(Table.PageTokens, "web UI token", Formats.Secrets);

    public static readonly StoredKind<PlacementRecord> Placements =
        new(Table.Placements, "placement", Formats.Volumes) { FieldFormat = FormatRules.OfPlacement };

    public static readonly StoredKind<StandaloneContainer> Standalones = // placed by a manager for docker run
        new(Table.Standalones, "standalone container", Formats.Standalones);

    public static readonly StoredKind<UnplacedVolume> UnplacedVolumes =
        new(Table.UnplacedVolumes, "unplaced volume", Formats.Standalones); // defined, but not yet created on a node

    /// <summary>A single row that each container placement updates, so that concurrent placements conflict.</summary>
    public static readonly StoredKind<StandaloneSequence> StandaloneSequences =
        new(Table.StandaloneSequences, "placement sequence", Formats.Standalones);

    public static readonly StoredKind<ClusterNamespace> Namespaces = new(Table.Namespaces, "namespace", Formats.Teams)
    {
        FieldFormat = FormatRules.OfNamespace,
        Events = QueueEvents.Settings,
    };

    public static readonly StoredKind<User> Users = new(Table.Users, "user", Formats.Teams);

    public static readonly StoredKind<CustomRole> Roles = new(Table.Roles, "role", Formats.Teams);

    public static readonly StoredKind<AccessSettings> Access =
        new(Table.AccessSettings, "access setting", Formats.Teams);

    public static readonly StoredKind<IdentityProvider> IdentityProviders = new(
        Table.IdentityProviders, "identity provider", Formats.Teams) { FieldFormat = FormatRules.OfIdentityProvider };

    public static readonly StoredKind<ServiceAccount> ServiceAccounts =
        new(Table.ServiceAccounts, "service account", Formats.Teams);

    public static readonly StoredKind<GatewaySettings> Gateway =
        new(Table.GatewaySettings, "gateway setting", Formats.Gateway) { FieldFormat = FormatRules.OfGateway };

    public static readonly StoredKind<DomainCertificate> Certificates =
        new(Table.Certificates, "certificate", Formats.Gateway) { Events = CertificateEvents.Rule };

    public static readonly StoredKind<AcmeSettings> Acme = new(Table.AcmeSettings, "ACME setting", Formats.Gateway)
    {
        FieldFormat = settings => settings.DnsDomains.IsEmpty ? Formats.Gateway : Formats.DataSafety,
    };

    public static readonly StoredKind<AcmeAccount> AcmeAccounts =
        new(Table.AcmeAccounts, "ACME account", Formats.Gateway);

    public static readonly StoredKind<InternalCa> InternalCas = new(Table.InternalCas, "internal CA", Formats.Gateway);

    public static readonly StoredKind<ServiceNameRecord> ServiceNames = new( // like Kubernetes Services
        Table.ServiceNames, "service-name", Formats.Pods)
    {
        Events = EventRules.Lifecycle<ServiceNameRecord>(name => name.Spec.Name),
        FieldFormat = name => name.Spec.Services.Any(backend => backend.Contains('.', StringComparison.Ordinal))
            ? Formats.DataSafety // a backend is a single replica, as in "db.2"
            : Formats.Pods,
    };

    public static readonly StoredKind<VolumeMove> VolumeMoves =
        new(Table.VolumeMoves, "volume-move", Formats.Pods) { Events = VolumeMoveEvents.Rule };

    public static readonly StoredKind<BackupPolicy> BackupPolicies = new(
        Table.BackupPolicies, "backup-policy", Formats.Pods)
    {
        Events = BackupEvents.Policies,
        FieldFormat = FormatRules.OfBackupPolicy,
    };

    public static readonly StoredKind<BackupRun> BackupRuns = new(Table.BackupRuns, "backup", Formats.Pods)
    {
        Events = BackupEvents.Runs,
        FieldFormat = FormatRules.OfBackupRun,
    };

    public static readonly StoredKind<AutoscaleRecord> Autoscalers =
        new(Table.Autoscalers, "autoscaler", Formats.Usage) { Events = AutoscaleEvents.Rule };

    public static readonly StoredKind<PluginRecord> Plugins =
        new(Table.Plugins, "plugin", Formats.Plugins) { Events = PluginEvents.Rule };

    public static readonly StoredKind<StackRevision> StackRevisions =
        new(Table.StackRevisions, "stack revision", Formats.DataSafety) { FieldFormat = FormatRules.OfStackRevision };

    public static readonly StoredKind<PrunedFile> PrunedFiles =
        new(Table.PrunedFiles, "pruned file", Formats.DataSafety); // pruned secrets and configs, kept for a rollback

    public static readonly StoredKind<OpenProblem> Problems =
        new(Table.Problems, ProblemEvents.Type, Formats.Version05) { Events = ProblemEvents.Rule }; // active alerts

    public static readonly StoredKind<StackPathTable> StackPathTables =
        new(Table.StackPathTables, "path table", Formats.Version06);

    /// <summary>In snapshot order, parents before children. Append new kinds.</summary>
    public static readonly ImmutableArray<StoredKind> All =
    [
        Clusters, Nodes, Networks, Secrets, Configs, EventWebhooks, Services, DeployWebhooks, Volumes, Revisions, Tasks,
        Containers, WebUiTokens, Placements, Standalones, UnplacedVolumes, StandaloneSequences, Namespaces, Roles,
        Users, Access, IdentityProviders, ServiceAccounts, Gateway, Certificates, Acme, AcmeAccounts, InternalCas,
        ServiceNames, VolumeMoves, BackupPolicies, BackupRuns, Autoscalers, Plugins, StackRevisions, PrunedFiles,
        Problems, StackPathTables,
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
