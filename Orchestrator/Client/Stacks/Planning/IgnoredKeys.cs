namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Compose keys for standalone containers that are ignored here, each with a suggested alternative.</summary>
internal static class IgnoredKeys
{
    private const string CpuLimit = "use deploy: { resources: { limits: { cpus: \"0.5\" } } }";
    private const string OwnNamespaces = "each task has its own namespaces";

    private const string ConfigureOnNodes =
        "configure this in the Docker engine of suitable nodes, and place the service on "
        + "them with deploy: { placement: { constraints: [node.labels.NAME==VALUE] } }";

    /// <summary>They have no effect on <c>docker compose up --detach</c> on Linux either.</summary>
    private static readonly string[] Inapplicable = ["attach", "credential_spec", "develop", "isolation"];

    private static readonly (string Key, string Advice)[] All =
    [
        ("annotations", "use labels"),
        ("blkio_config", ConfigureOnNodes),
        ("cgroup", OwnNamespaces),
        ("cgroup_parent", ConfigureOnNodes),
        ("cgroupns_mode", OwnNamespaces),
        ("cpu_count", CpuLimit),
        ("cpu_percent", CpuLimit),
        ("cpu_period", CpuLimit),
        ("cpu_quota", CpuLimit),
        ("cpu_rt_period", CpuLimit),
        ("cpu_rt_runtime", CpuLimit),
        ("cpuset", CpuLimit),
        ("device_cgroup_rules", ConfigureOnNodes),
        ("domainname", "use a fully qualified name, such as hostname: web.example.com"),
        ("external_links", "attach both to the same external network, where they reach each other by name"),
        ("gpus", "declare a generic resource on the nodes, and use deploy: { resources: { reservations: { "
            + "generic_resources: [{ discrete_resource_spec: { kind: gpu, value: 1 } }] } } }"),
        ("ipc", OwnNamespaces),
        ("mac_address", "each task has its own MAC address"),
        ("mem_swappiness", ConfigureOnNodes),
        ("models", "run the model as a service instead"),
        ("oom_kill_disable", "use oom_score_adj"),
        ("provider", "specify an image instead"),
        ("pull_refresh_after", "to pull a newer image, deploy the stack again"),
        ("storage_opt", ConfigureOnNodes),
        ("use_api_socket", "use volumes: [/var/run/docker.sock:/var/run/docker.sock]"),
        ("userns_mode", ConfigureOnNodes),
        ("uts", OwnNamespaces),
        ("volume_driver", "define the volume and its driver in the top-level \"volumes\" section"),
    ];

    public static void Warn(Section service)
    {
        foreach (var key in Inapplicable)
            service.Find(key);
        foreach (var (key, advice) in All)
            service.Ignore(key, advice, zeroIsValue: key is "cpuset" or "mem_swappiness");
    }
}
