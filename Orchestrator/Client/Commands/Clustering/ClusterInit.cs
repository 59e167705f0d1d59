namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterInit
{
    public static CliCommand Build() => new("init", "Create a cluster with this host as its first manager.", RunAsync)
    {
        Examples =
        [
            "swarmnet init", "swarmnet init --advertise-addr 192.168.1.10",
            "swarmnet init --force-new-cluster   # on a manager, after a permanent loss of quorum",
        ],
        Flags =
        [
            .. ClusterJoinCommand.NodeFlags(),
            Flag.Text("--data-path-port", "UDP port for overlay traffic (default 4789)", "uint"),
            Flag.List("--default-addr-pool", "Address pool for the subnets of networks (default 10.80.0.0/12)",
                "subnet"),
            Flag.Text("--default-addr-pool-mask-length", "Prefix length of subnets from the address pool (default 24)",
                "int"),
            .. ClusterSettings.Options(),
            Flag.Switch(Force, "Recover the cluster from this manager's state, with it as the only manager"),
        ],
    };

    public const string Force = "--force-new-cluster";

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var spec = new SwarmSpecDto();
        ClusterSettings.Apply(cli, spec);
        var request = new SwarmInitDto
        {
            ListenAddr = cli.Text("--listen-addr"),
            AdvertiseAddr = cli.Text("--advertise-addr"),
            DataPathAddr = cli.Text("--data-path-addr"),
            DataPathPort = Number(cli, "--data-path-port"),
            DefaultAddrPool = cli.List("--default-addr-pool") is { Count: > 0 } pools
                ? [.. pools.SelectMany(pool => pool.Split(','))]
                : null,
            SubnetSize = Number(cli, "--default-addr-pool-mask-length"),
            ForceNewCluster = cli.IsOn(Force),
            Availability = cli.Choice("--availability", "active", "pause", "drain"),
            Spec = spec,
            AutoLockManagers = spec.EncryptionConfig?.AutoLockManagers ?? false,
        };
        var id = await cli.Api.InitSwarmAsync(request, ct);
        if (request.ForceNewCluster)
        {
            WriteForced(cli.Error, id);
            if (request.AutoLockManagers)
                await UnlockKeyCommand.PrintAsync(cli, ct);
            return;
        }
        cli.Error.WriteLine($"This host is now a manager of a new cluster, as node {id}.");
        cli.Error.WriteLine();
        await JoinTokenCommand.PrintAsync(cli, JoinTokenCommand.Worker, ct);
        cli.Error.WriteLine();
        if (request.AutoLockManagers)
        {
            await UnlockKeyCommand.PrintAsync(cli, ct);
            cli.Error.WriteLine();
        }
        cli.Error.WriteLine("Create a first service: swarmnet service create --name web --replicas 3 IMAGE");
    }

    /// <summary>Returns 0, which selects the default, if the flag is not given.</summary>
    private static uint Number(Invocation cli, string flag) => (uint)Math.Min(cli.Count(flag) ?? 0, uint.MaxValue);

    private static void WriteForced(TextWriter error, string id)
    {
        error.WriteLine($"The cluster continues with this host, node {id}, as its only manager.");
        error.WriteLine("Services, nodes and tokens are as this manager last stored them. The other managers are");
        error.WriteLine("permanently demoted to workers. A former manager that restarts learns this from this host.");
        error.WriteLine("Otherwise, run this command on it and join it again:");
        error.WriteLine("  swarmnet leave --force");
        error.WriteLine("Start the former managers one at a time: a quorum of them would continue as the old cluster.");
        error.WriteLine("Add more managers soon: swarmnet node promote NODE, or swarmnet join-token manager");
    }
}
