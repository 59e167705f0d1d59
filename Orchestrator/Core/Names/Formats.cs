namespace Orchestrator.Core.Names;

/// <summary>Versions of the replicated state's format, used as feature gates. Each is named after one feature that it
/// added. swarmnet 0.1 wrote up to format 4, 0.2 up to 9, 0.3 up to 16, and 0.4 up to 17.</summary>
public static class Formats
{
    /// <summary>The oldest format that is still read. It predates version 0.1.</summary>
    public const int First = 1;

    /// <summary>The format of the first release, which all managers support.</summary>
    public const int Lowest = 4;

    public const int Networks = 5;

    /// <summary>Leaders mark updates as completed. An older leader would leave them "updating" forever.</summary>
    public const int UpdateProgress = 6;

    /// <summary>Registry credentials for rollbacks, warnings in task statuses, and agent capabilities.</summary>
    public const int Images = 7;

    /// <summary>Task start times, update failures, rollback targets, global services, and jobs.</summary>
    public const int Lifecycle = 8;

    public const int Secrets = 9;

    /// <summary>From this format on, all managers store the same events.</summary>
    public const int Events = Secrets;

    /// <summary>Event webhooks, deploy webhooks, and revisions created by a webhook.</summary>
    public const int Hooks = Secrets;

    /// <summary>Volumes, and the other records that version 0.3 added.</summary>
    public const int Volumes = 10;

    /// <summary>Standalone containers (<c>docker run</c>), and volumes that get a node on their first mount.</summary>
    public const int Standalones = 11;

    /// <summary>Images pushed directly to nodes. An older manager would resolve their tags in a registry.</summary>
    public const int PushedImages = Standalones;

    /// <summary>Multi-tenancy: users, roles, namespaces, the security context, CA rotation and autolock.</summary>
    public const int Teams = 12;

    /// <summary>HTTP ingress routes, TLS certificates, the service mesh and network policies.</summary>
    public const int Gateway = 13;

    /// <summary>Pods, Kubernetes Services, and the moves and backups of volumes.</summary>
    public const int Pods = 14;

    /// <summary>Resource usage metrics: autoscaling, load-aware scheduling, memory evictions, and queues.</summary>
    public const int Usage = 15;

    /// <summary>Plugins, secret drivers, and webhooks for NATS and Slack.</summary>
    public const int Plugins = 16;

    /// <summary>The records of version 0.4 that prevent data loss and downtime during operations.</summary>
    public const int DataSafety = 17;

    /// <summary>The records and fields that version 0.5 added.</summary>
    public const int Version05 = 18;

    /// <summary>The records and fields that version 0.6 added.</summary>
    public const int Version06 = 19;
}
