namespace Orchestrator.Tests.Support.Stacks;

/// <summary>Intended differences from Docker when deploying real-world Compose files, with reasons.</summary>
internal static class MeantDifferences
{
    private const string Env = "ContainerSpec > Env[";
    private const string Mounts = "ContainerSpec > Mounts: ";
    private const string SecurityContext = "the security context is applied, where Docker ignores it";
    private const string Unapplied = "Labels > swarmnet.unapplied";
    private const string DotEnv = "the .env beside the file is read";

    private static readonly MeantDifference[] All =
    [
        new("*", "Labels > swarmnet.depends-on", "tasks wait as depends_on says"),
        new("environment-forms", Env, "NAME= is an empty value, whatever the caller has"),
        new("etcd-env-file", "Replicas", DotEnv),
        new("pihole-dotenv", Env, DotEnv),
        new("every-key", Mounts, "the service's tmpfs is there"),
        new("every-key", "my-web-container", "container_name is a DNS alias"),
        new("every-key", "> Ports", "a port on 127.0.0.1 is published on that address only"),
        new("every-key", "Labels > swarmnet.devices", SecurityContext),
        new("every-key", "Labels > swarmnet.pid", SecurityContext),
        new("every-key", "Labels > swarmnet.privileged", SecurityContext),
        new("every-key", "> Privileges", SecurityContext),
        new("nfs-volume", "> Privileges", SecurityContext),
        new("every-key", Unapplied, "cgroup_parent and network_mode would isolate the service, so the managers refuse it"),
        new("nfs-volume", Unapplied, "a security_opt is misspelled, so the managers refuse the service"),
        new("warnings", "Labels > swarmnet.pid", SecurityContext),
        new("mattermost-env", Mounts, "the service's tmpfs is there"),
        new("gitlab", Mounts, "shm_size is the size of /dev/shm"),
        new("merge-networks", "Aliases", "lists are joined, as the specification says"),
        new("network-mode-host", "network", "network_mode: host is what it says"),
        new("network-mode-host", "Networks", "network_mode: host is what it says"),
        new("open-webui", "GenericResources", "none of a resource is no reservation"),
        new("voting-upgrade", "networks > voting-upgrade_default", "the version before left it, and nobody is on it"),
    ];

    /// <summary>Stacks that Docker rejects and swarmnet deploys, with the reason.</summary>
    private static readonly Dictionary<string, string> ToDeploy = new()
    {
        ["depends-on-condition"] = "it needs a build, and only a manager knows whether the stack has one",
        ["config-changed"] = "only the cluster knows that the config has another content",
        ["elk-bridge"] = "in place of the driver bridge comes one that joins all nodes",
        ["forbidden"] = "extends works, and volume_driver is warned about",
        ["version-2"] = "the specification has no versions",
        ["versions-differ"] = "the specification has no versions",
    };

    /// <summary>Stacks that Docker deploys and swarmnet rejects, with the reason.</summary>
    private static readonly Dictionary<string, string> ToRefuse = new()
    {
        ["named-resources"] = "a volume without a path in the container can hold nothing",
    };

    /// <summary>Whether a stack cannot be deployed here.</summary>
    public static bool IsRefused(string name, bool byDocker) =>
        ToRefuse.ContainsKey(name) || (byDocker && !ToDeploy.ContainsKey(name));

    /// <summary>Whether a stack that can be planned needs a build, or has a key that isolates and is not applied.</summary>
    public static bool IsRefusedByManagers(string name) => name == "depends-on-condition" || Has(name, Unapplied);

    /// <param name="found">a difference: the path in the stack, and the expected and actual values</param>
    public static bool Has(string name, string found) =>
        All.Any(difference => (difference.Case == name || difference.Case == "*") && difference.IsIn(found));

    /// <returns>the stack's intended differences that match none of the lines</returns>
    public static IEnumerable<string> Without(string name, string[] found) =>
        All.Where(difference => difference.Case == name && !found.Any(difference.IsIn)).Select(difference => difference.At);

    /// <param name="Case">the stack's folder; <c>*</c> for all stacks</param>
    /// <param name="At">a substring of the line that reports the difference</param>
    private sealed record MeantDifference(string Case, string At, string Reason)
    {
        public bool IsIn(string found) => found.Contains(At, StringComparison.Ordinal);
    }
}
