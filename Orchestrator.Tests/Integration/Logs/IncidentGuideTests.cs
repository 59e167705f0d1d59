using System.Globalization;
using System.Text.RegularExpressions;
using Orchestrator.Tests.Integration.Backups;

namespace Orchestrator.Tests.Integration.Logs;

/// <summary>Runs the commands of "Investigate an incident" after the failed task and its host are gone.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class IncidentGuideTests : ManualTests
{
    /// <summary>The path /checkout prints a traceback, and fails.</summary>
    private const string Compose = """
        services:
          web:
            image: busybox:local
            init: true
            command:
              - sh
              - -c
              - |
                mkdir -p /www/cgi-bin; echo ok >/www/index.html; cd /www/cgi-bin
                echo '#!/bin/sh' >checkout; chmod +x checkout
                echo 'echo "Traceback: no column total" >/proc/1/fd/2; printf "HTTP/1.0 500 Failed\r\n\r\n"' >>checkout
                echo "started on $$PLACE"; exec httpd -f -h /www
            environment: {PLACE: $HOST}
            deploy:
              labels: {swarmnet.domain: shop.test, swarmnet.domain.port: "80", swarmnet.domain.tls: "off"}
              placement: {constraints: [node.hostname==$HOST]}
        """;

    [Test]
    public async Task A_failure_is_found_after_its_task_and_its_host_are_gone()
    {
        await StartClusterAsync(hosts: 3);
        await File.WriteAllTextAsync($"{Lab.ProjectOf(1)}/compose.yaml", Compose);
        await RunAsync("HOST=host3 swarmnet stack deploy --resolve-image never shop");
        var request = $"curl -s --noproxy '*' -o /dev/null -w '%{{http_code}}' -H 'Host: shop.test' {Lab.Address(3)}";
        await AwaitAsync($"{request}/", "200");
        await AwaitAsync($"{request}/cgi-bin/checkout", "500");

        // Only the archive supplies a removed service. A batch has all lines and requests that precede its last one.
        await RunAsync($"{Create} --name marker --init --constraint node.hostname==host3 busybox:local sh -c 'echo sent; sleep 999'");
        await RunAsync("swarmnet service rm marker");
        await AwaitAsync("swarmnet service logs --since 1h marker", "sent");
        await Cluster.Daemon(3).Kill9Async();
        await Lab.Reboot(3);
        await Cluster.WaitNodeAsync(3, "down");
        await RunAsync("swarmnet node rm --force host3; HOST=host2 swarmnet stack deploy --resolve-image never shop");
        await RunAsync("swarmnet update --task-history-limit 1");
        await Eventually.Get("the task's removal", () => RunAsync("swarmnet service ps -q shop_web"), ids => !ids.Contains('\n'));
        Assert.That(await RunAsync("swarmnet service logs --raw shop_web"), Is.EqualTo("started on host2"));

        Assert.That(await FollowAsync("Find what failed"), Does.Match(@"(?s)shop_web +1 +1 +0 +\S+ +/cgi-bin/checkout.*host3.*shop_web\.1.* 500 "));
        var error = await FollowAsync("Read the error");
        Assert.That(Regex.Count(error, @"shop_web\.1\S*@host3 .*Traceback: no column total"), Is.EqualTo(2), error);
        Assert.That(await FollowAsync("Find what changed"), Does.Match("(?s)node update .*state.new=down.*delete node +host3"));
        await FollowAsync("Keep the evidence");
        Assert.That(await RunAsync("cat incident.json"), Does.Contain("\"Message\":\"Traceback: no column total\""));
        Assert.That(
            await RunAsync($"docker -H unix://{Manager.Socket} service logs --since 1h shop_web 2>&1"),
            Does.Contain("Traceback: no column total"));
    }

    private Task<string> FollowAsync(string heading)
    {
        var now = TimeProvider.System.GetLocalNow();
        return RunAsync("exec 2>&1; " + BlocksOf("../operate/incidents.md", heading)[0]
            .Replace("2027-01-04 02:30", Text(now.AddMinutes(-30))).Replace("2027-01-04 03:30", Text(now)));

        static string Text(DateTimeOffset time) => time.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
    }
}
