namespace Orchestrator.Executable.Configuration;

/// <summary>Where the daemon keeps what, below its data directory.</summary>
internal sealed record DataPaths(string Root)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>The replicated log and its snapshots.</summary>
    public string Log => Path.Combine(Root, "raft");

    /// <summary>A manager's copy of the usage history.</summary>
    public string History => Path.Combine(Root, "history");

    public string Agent => Path.Combine(Root, "agent");

    public string PluginSockets => Path.Combine(Root, "plugins");

    /// <summary>Kept when the node leaves its cluster.</summary>
    public string Audit => Path.Combine(Root, "audit");

    /// <summary>There while the host has anything of the cluster's networks.</summary>
    public string Networks => Path.Combine(Root, "network");

    /// <summary>For browsers, with its key; there when one was made.</summary>
    public string WebCertificate => Path.Combine(Root, "web-certificate.pem");

    /// <summary>Exists while autolock is on.</summary>
    public string Autolock => Path.Combine(Root, "autolock");

    /// <summary>The files with keys or credentials, which autolock encrypts.</summary>
    public ImmutableArray<string> SecretFiles =>
    [
        Path.Combine(Log, "keys"), Path.Combine(Root, "certificates", "node.key"), Path.Combine(Agent, "assignments"),
        Path.Combine(Networks, "wireguard"), Path.Combine(Networks, "view"), WebCertificate,
    ];

    public static string Create(string path)
    {
        Directory.CreateDirectory(path, OwnerOnly);
        return path;
    }

    /// <summary>Removes what a membership leaves but the identity, which its own directory forgets.</summary>
    public void ForgetMembership()
    {
        foreach (var path in new[] { History, Log, Agent })
            if (Directory.Exists(path))
                Directory.Delete(path, recursive: true);
    }
}
