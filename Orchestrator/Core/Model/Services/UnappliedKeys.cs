using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>The keys of a Compose file that would isolate a service, but are not applied. The client lists them in the
/// label <see cref="LabelNames.Unapplied"/>. Only managers know whether the service already runs without them, so they
/// decide whether to refuse it. Pure.</summary>
public static class UnappliedKeys
{
    public const string Runtime = "runtime";

    private const string OnNodes = "in the Docker engine of some nodes, and constrain the service to them";

    public static string[] Of(ServiceSpec spec) => spec.Labels.TryGetValue(LabelNames.Unapplied, out var keys)
        ? keys.Split(',', StringSplitOptions.RemoveEmptyEntries)
        : [];

    public static string Format(IEnumerable<string> keys) =>
        string.Join(',', keys.Distinct().Order(StringComparer.Ordinal));

    /// <summary>The way forward, as an imperative.</summary>
    public static string AdviceFor(string key) => key switch
    {
        Runtime => "add the runtime to \"runtimes\" in /etc/docker/daemon.json on the service's nodes, and deploy "
            + "again as a user with the permission \"use privileged\"; a sandbox needs a service with one container",
        "network_mode" => "use none, or service:NAME for a service of the stack, without the key networks",
        "userns_mode" => $"remove the key, set userns-remap {OnNodes}",
        "cgroup_parent" => "remove the key, and set deploy.resources.limits",
        "security_opt" => "remove or correct the unknown option",
        "driver_opts" => "remove the bridge options of the service's networks, and use internal: true, "
            + "swarmnet.allow-from, or ports on 127.0.0.1",
        "internal" => "remove the service's ports, which Docker Compose leaves closed on internal networks; to open "
            + "them, add a network that is not internal, or state driver: overlay on one",
        _ => "remove the key",
    };
}
