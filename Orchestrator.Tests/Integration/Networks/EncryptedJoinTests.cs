using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Real daemons that find out whether their hosts have WireGuard, without the lab's exception.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class EncryptedJoinTests
{
    private const string NoWireGuard = "/nonexistent"; // as a userspace program, it also hides the kernel's

    [Test]
    public async Task A_host_joins_only_with_WireGuard_and_its_loss_is_a_problem()
    {
        var wireGuard = WireGuardGo.Require();
        await using var lab = await Lab.HostsAsync(2);
        await using var manager = await StartAsync(lab, 1, wireGuard);
        (await manager.SwarmAsync(ClientKind.Swarmnet, "init", "--advertise-addr", lab.Address(1), "--dispatcher-heartbeat", "5s")).Succeeded();
        var token = (await manager.SwarmAsync(ClientKind.Swarmnet, "join-token", "-q", "worker")).Succeeded();
        await WaitReadyAsync(manager, 1);

        var data = Path.Combine(manager.Scratch, "worker");
        await using (var plain = await StartAsync(lab, 2, NoWireGuard, data, "--allow-plain-overlay"))
        {
            var refused = await JoinAsync(plain);
            Assert.That(refused.Errors, Does.Contain("WireGuard is missing on the joining host:").And.Contain("restart swarmnet on host1"));
            Assert.That((await manager.Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(1));
        }
        await using (var encrypting = await StartAsync(lab, 2, wireGuard, data))
        {
            (await JoinAsync(encrypting)).Succeeded();
            await WaitReadyAsync(manager, 2);
            Assert.That(await ProblemsAsync(), Does.Not.Contain("encryption/cluster"), "the first report has the key");
        }
        await using var damaged = await StartAsync(lab, 2, NoWireGuard, data);
        await Eventually.Get("the problem", ProblemsAsync, text => text.Contains("WireGuard is missing on host2", StringComparison.Ordinal));

        Task<ProgramResult> JoinAsync(DaemonProcess worker) =>
            worker.SwarmAsync(ClientKind.Swarmnet, "join", "--token", token, $"{lab.Address(1)}:2377");

        async Task<string> ProblemsAsync() => (await manager.Api.ReadAsync("/swarmnet/v1/problems")).ToJsonString();
    }

    private static async Task WaitReadyAsync(DaemonProcess manager, int count) => await Eventually.Get(
        $"{count} ready nodes", () => manager.Api.ReadAsync("/nodes"),
        nodes => nodes.AsArray().Count(node => (string?)node!["Status"]!["State"] == "ready") == count);

    private static Task<DaemonProcess> StartAsync(Lab lab, int host, string wireGuard, string? data = null, params string[] arguments)
    {
        var setup = LabCluster.SetupOf(lab, host, "process");
        return DaemonProcess.StartAsync(setup with
        {
            DataDirectory = data,
            MoreArguments = [.. setup.MoreArguments, .. arguments],
            Environment = setup.Environment.Add("SWARMNET_ALLOW_PLAIN_OVERLAY", "false").Add("SWARMNET_WIREGUARD", wireGuard),
        });
    }
}
