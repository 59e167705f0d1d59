using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Integration.Access;

[Category("Lab"), Category("Long"), NonParallelizable]
internal sealed class ManagerReplacementTests
{
    private const int Managers = 3;

    [Test]
    public async Task A_pipeline_keeps_its_token_while_all_managers_are_replaced_one_by_one()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2 * Managers, "process");
        await cluster.MustAsync("node promote host2 host3");
        await cluster.Manager.WaitReachableAsync(Managers);
        await cluster.MustAsync("access update --tls-port 2376");
        // A deployer may not run tasks as processes, and these hosts have no engines.
        var token = (await cluster.MustAsync("user create ci --role admin --token")).Output.Trim();
        var ca = Path.Combine(cluster.Lab.Directory, "ca.pem");
        await File.WriteAllTextAsync(ca, (await cluster.MustAsync("access ca")).Output);
        var all = Enumerable.Range(1, cluster.Hosts).ToArray();
        (await PipelineAsync(all, "service", "create", "--detach", "--name", "web", "sleep", "6000")).Succeeded();
        Assert.That((await PipelineAsync([Managers + 1], "service", "ls")).Errors, Does.Contain("refused").IgnoreCase);

        for (var old = 1; old <= Managers; old++)
        {
            var (next, release) = (cluster.Daemon(old + Managers), $"release={old}");
            (await cluster.Daemon(old).SwarmnetAsync("node", "promote", $"host{old + Managers}")).Succeeded();
            await next.WaitReachableAsync(Managers + 1);
            await Eventually.Get(
                "the new listener", () => PipelineAsync([old + Managers], "whoami"), result => result.ExitCode == 0);
            (await next.SwarmnetAsync("node", "demote", $"host{old}")).Succeeded();
            await Eventually.Get(
                "the end of the old listener", () => PipelineAsync([old], "whoami"),
                result => result.Errors.Contains("refused", StringComparison.OrdinalIgnoreCase));
            await cluster.Daemon(old).TerminateAsync();
            (await next.SwarmnetAsync("node", "rm", "--force", $"host{old}")).Succeeded();
            (await PipelineAsync(all, "service", "update", "--timeout", "90s", "--env-add", release, "web")).Succeeded();
        }

        var last = cluster.Daemon(cluster.Hosts);
        await last.TerminateAsync();
        await last.StartAgainAsync();
        foreach (var host in all[Managers..])
            await Eventually.Get(
                $"the release on host {host}", () => PipelineAsync([host], "service", "inspect", "web"),
                result => result.Output.Contains($"release={Managers}", StringComparison.Ordinal));
        Assert.That((await last.SwarmnetAsync("doctor")).Output, Does.Contain("served over TLS on port 2376"));

        Task<ProgramResult> PipelineAsync(int[] hosts, params string[] arguments) => cluster.Lab.ClientAsync(
        [
            "env", $"HOME={cluster.Lab.Directory}", $"SWARMNET_TOKEN={token}", $"SWARMNET_CA_CERT={ca}",
            $"SWARMNET_HOST={string.Join(',', hosts.Select(host => $"tcp://{cluster.Lab.Address(host)}:2376"))}",
            cluster.Manager.Program, .. arguments,
        ]);
    }
}
