namespace Orchestrator.Tests.Support.Harness;

/// <summary>Docker's Swarm mode on the engines of a lab, as the peer in a benchmark or a differential test.</summary>
internal static class SwarmMode
{
    /// <summary>swarmnet runs on the same hosts, and listens on 2377 and 2378.</summary>
    private const int Port = 12377;

    /// <summary>Host 1 becomes the manager, and hosts 2 to <paramref name="hosts"/> join as workers.</summary>
    public static async Task StartAsync(Lab lab, int hosts, params string[] initFlags)
    {
        var (listen, manager) = ($"0.0.0.0:{Port}", $"{lab.Address(1)}:{Port}");
        await lab.DockerAsync(1, ["swarm", "init", "--advertise-addr", manager, "--listen-addr", listen, .. initFlags]);
        var token = (await lab.DockerAsync(1, "swarm", "join-token", "-q", "worker")).Trim();
        for (var host = 2; host <= hosts; host++)
            await lab.DockerAsync(host, "swarm", "join", "--token", token, "--listen-addr", listen, manager);
    }
}
