namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Compose keys for standalone containers that are ignored here, each with a suggested alternative.</summary>
internal static class IgnoredKeys
{
    private const string CpuLimit = "use deploy: { resources: { limits: { cpus: \"0.5\" } } }";
    private const string NotNeeded = "no replacement is needed";
    private const string OwnNamespaces = "each task has its own namespaces";

    private const string ConfigureOnNodes =
        "configure this in the Docker engine of suitable nodes, and place the service on "
        + "them with deploy: { placement: { constraints: [node.labels.NAME==VALUE] } }";

    private static readonly (string Key, string Advice)[] All =
    [
        ("annotations", "use labels"),
        ("attach", "use swarmnet service logs to see the output of the tasks"),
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
        ("cpu_shares", "use deploy: { resources: { reservations: { cpus: \"0.5\" } } }"),
        ("cpuset", CpuLimit),
        ("credential_spec", "this key applies only to Windows"),
        ("develop", NotNeeded),
        ("device_cgroup_rules", ConfigureOnNodes),
        ("domainname", "use a fully qualified name, such as hostname: web.example.com"),
        ("external_links", "attach both to the same external network, where they reach each other by name"),
        ("gpus", "declare a generic resource on the nodes, and use deploy: { resources: { reservations: { "
            + "generic_resources: [{ discrete_resource_spec: { kind: gpu, value: 1 } }] } } }"),
        ("ipc", OwnNamespaces),
        ("isolation", "this key applies only to Windows"),
        ("mac_address", "each task has its own MAC address"),
        ("mem_swappiness", ConfigureOnNodes),
        ("memswap_limit", "use deploy: { resources: { limits: { memory: 512m } } }"),
        ("models", NotNeeded),
        ("oom_kill_disable", "use oom_score_adj"),
        ("post_start", "run the command in the entrypoint"),
        ("provider", "specify an image instead"),
        ("pull_refresh_after", "to pull a newer image, deploy the stack again"),
        ("runtime", ConfigureOnNodes),
        ("storage_opt", ConfigureOnNodes),
        ("use_api_socket", "use volumes: [/var/run/docker.sock:/var/run/docker.sock]"),
        ("userns_mode", ConfigureOnNodes),
        ("uts", OwnNamespaces),
        ("volume_driver", "define the volume and its driver in the top-level \"volumes\" section"),
    ];

    public static void Warn(Section service)
    {
        foreach (var (key, advice) in All)
            service.Ignore(key, advice, zeroIsValue: key is "cpuset" or "mem_swappiness");
    }
}
