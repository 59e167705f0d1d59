using Orchestrator.Core.Security;

namespace Orchestrator.Executable.Configuration;

internal sealed record DataPaths(string Root)
{
    /// <summary>The replicated log and its snapshots.</summary>
    public string Log => Path.Combine(Root, "raft");

    /// <summary>A manager's copy of the usage history.</summary>
    public string History => Path.Combine(Root, "history");

    /// <summary>A manager's copy of the log archive.</summary>
    public string Archive => Path.Combine(Root, "log-archive");

    public string Agent => Path.Combine(Root, "agent");

    public string PluginSockets => Path.Combine(Root, "plugins");

    /// <summary>Kept when the node leaves its cluster.</summary>
    public string Audit => Path.Combine(Root, "audit");

    /// <summary>Exists while the host has any cluster network state.</summary>
    public string Networks => Path.Combine(Root, "network");

    /// <summary>The self-signed HTTPS certificate and its key, if one was generated.</summary>
    public string WebCertificate => Path.Combine(Root, "web-certificate.pem");

    /// <summary>Exists while autolock is on.</summary>
    public string Autolock => Path.Combine(Root, "autolock");

    /// <summary>The files with keys or credentials, which autolock encrypts.</summary>
    public ImmutableArray<string> SecretFiles =>
    [
        Path.Combine(Log, "keys"), Path.Combine(Root, "certificates", "node.key"), Path.Combine(Agent, "assignments"),
        Path.Combine(Networks, "wireguard"), Path.Combine(Networks, "view"), WebCertificate,
        Path.Combine(Archive, ArchiveKeys.FileName), Path.Combine(Agent, "log-spool", ArchiveKeys.FileName),
    ];

    public static string Create(string path)
    {
        Directory.CreateDirectory(path, DurableFile.OwnerOnlyDirectory);
        return path;
    }

    /// <summary>Deletes the membership's data, except the identity, which is deleted separately.</summary>
    public void DeleteMembership()
    {
        foreach (var path in new[] { History, Archive, Log, Agent })
            DurableFile.DeleteDirectory(path);
    }
}
