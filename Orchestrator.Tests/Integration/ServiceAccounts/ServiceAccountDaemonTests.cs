using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.ServiceAccounts;

internal sealed class ServiceAccountDaemonTests
{
    /// <summary>The manual's example, repeated, with its result in a file.</summary>
    private const string Script = """
        dir=$(dirname "$SWARMNET_TOKEN_FILE")
        while :; do
          curl -s --noproxy '*' --cacert "$dir/ca.pem" -H "Authorization: Bearer $(cat "$dir/token")" \
            "https://$(sed -n '1s|tcp://||p' "$dir/hosts")/swarmnet/v1/whoami" > "$0.new" && mv "$0.new" "$0"
          sleep 0.2
        done
        """;

    [Test]
    public async Task A_task_uses_the_api_across_a_daemon_restart_and_a_ca_rotation_until_its_account_is_removed()
    {
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup { MoreArguments = ["--host", "tls://127.0.0.1:0"] });
        await daemon.InitAsync();
        var result = Path.Combine(daemon.Scratch, "result");
        await PublishAddressAsync();
        await RunAsync("service-account", "create", "bot", "--role", "viewer");
        await RunAsync("service", "create", "-d", "--name", "app", "--service-account", "bot", "sh", "-c", Script, result);
        var task = (await daemon.Api.WaitRunningAsync("app", 1))[0];
        await UntilAsync("service-account:default/bot");

        await daemon.Kill9Async();
        await daemon.StartAgainAsync();
        await PublishAddressAsync();
        await UntilAsync("service-account:default/bot");

        await RunAsync("access", "ca", "--rotate", "--force");
        await UntilAsync("service-account:default/bot");
        await UntilAsync("service-account:default/bot"); // the first response may predate the rotation

        await RunAsync("service-account", "rm", "bot");
        await UntilAsync("was revoked");
        Assert.That((await daemon.Api.WaitRunningAsync("app", 1))[0].Pid, Is.EqualTo(task.Pid));

        async Task RunAsync(params string[] arguments)
        {
            var run = await daemon.SwarmnetAsync(arguments);
            Assert.That(run.ExitCode, Is.Zero, run.All);
        }

        Task PublishAddressAsync() =>
            RunAsync("access", "update", "--address", Regex.Matches(daemon.ReadLog(), @"over TLS on \S*?(127\.0\.0\.1:\d+)")[^1].Groups[1].Value);

        Task UntilAsync(string text)
        {
            File.Delete(result);
            return Eventually.Get(text, () => Task.FromResult(File.Exists(result) ? File.ReadAllText(result) : ""),
                seen => seen.Contains(text, StringComparison.Ordinal));
        }
    }
}
