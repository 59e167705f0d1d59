using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Integration.Gateway;

[Category("Lab"), NonParallelizable]
internal sealed class LocalProxyLabTests
{
    [Test]
    public async Task The_trust_in_a_node_covers_its_programs_and_not_its_containers()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1, "docker");
        var (lab, node) = (cluster.Lab, cluster.Lab.Address(1));
        await cluster.MustAsync("service create --name web --domain site.test --no-resolve-image nginx");
        await cluster.MustAsync("service create --name plain --no-resolve-image busybox:local sleep 6000");
        await Eventually.Get("a redirect", () => lab.RunAsync(1, ["busybox", .. Request(node)]), IsRedirected);

        await cluster.MustAsync($"gateway update --trusted-proxy-add {node}");

        await Eventually.Get("trust", () => lab.RunAsync(1, ["busybox", .. Request(node)]), result => result.ExitCode == 0);
        Assert.That(IsRedirected(await lab.RunAsync(1, ["busybox", .. Request("127.0.0.1")])), "another address of the node");
        Assert.That(IsRedirected(await cluster.RunAsync(["exec", "plain", .. Request(node)])), "a task on Docker's bridge");
        await cluster.MustAsync("gateway update --trusted-proxy-add 127.0.0.1");
        await Eventually.Get("trust", () => lab.RunAsync(1, ["busybox", .. Request("127.0.0.1")]), result => result.ExitCode == 0);
    }

    private static string[] Request(string address) =>
        ["wget", "-S", "-Y", "off", "-O", "-", "--header", "Host: site.test", "--header", "X-Forwarded-Proto: https", $"http://{address}/ok"];

    private static bool IsRedirected(ProgramResult result) => result.All.Contains("HTTP/1.1 30", StringComparison.Ordinal);
}
