namespace Orchestrator.Core.StoredData;

/// <summary>The log formats that replay and migration must tell apart. Each is named after one feature that it added.
/// Version 0.1 wrote up to format 4, 0.2 up to 9, 0.3 up to 16, 0.4 up to 17, 0.5 up to 18, 0.6 up to 19, and 0.7
/// up to 20.</summary>
public static class Formats
{
    /// <summary>The oldest format that is still read. It predates version 0.1.</summary>
    public const int First = 1;

    /// <summary>The format of the first release, and of an empty state.</summary>
    public const int Lowest = 4;

    public const int Networks = 5;

    /// <summary>From this format on, all managers store the same events.</summary>
    public const int Events = 9;

    public const int Volumes = 10;

    /// <summary>Users, roles, namespaces and the security context.</summary>
    public const int Teams = 12;

    /// <summary>HTTP routes, which must not conflict.</summary>
    public const int Gateway = 13;

    /// <summary>Resource usage, and queues with their events.</summary>
    public const int Usage = 15;

    /// <summary>The records of version 0.4 that prevent data loss and downtime during operations.</summary>
    public const int DataSafety = 17;

    /// <summary>The defaults of version 0.7 that keep data, and the cluster's events.</summary>
    public const int DataDefaults = 20;

    /// <summary>From this format on, nodes have no unencrypted overlay traffic that they have not allowed.</summary>
    public const int EncryptedOverlay = 21;

    /// <summary>The values of mounts, and the records of host paths.</summary>
    public const int MountValues = 21;

    /// <summary>The newest format. Raise it for every new kind or field: an older manager would skip an unknown field,
    /// and its state would diverge. Lower formats stay readable.</summary>
    public const int Current = 21;
}
