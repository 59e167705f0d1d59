using System.Diagnostics;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.CommandLine;

[TestFixture]
public sealed class CompletionTests
{
    [TestCase("bash", "bash")]
    [TestCase("zsh", "zsh")]
    [TestCase("fish", "fish")]
    public async Task The_script_is_valid_for_its_shell(string shell, string program)
    {
        var script = (await CliRun.RunAsync("completion", shell)).Out;
        Assert.That(script, Does.Contain("__complete"));
        using var process = Start(program);
        if (process is null)
            Assert.Ignore($"{program} is not installed");
        await process!.StandardInput.WriteAsync(script);
        process.StandardInput.Close();
        var errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.That(process.ExitCode, Is.Zero, errors);
    }

    private static Process? Start(string program)
    {
        try
        {
            return Process.Start(new ProcessStartInfo(program, "-n") { RedirectStandardInput = true, RedirectStandardError = true });
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return null;
        }
    }

    [TestCase("", "access apply audit backup ca can-i certificate completion config context cp delete doctor events exec explain gateway get identity-provider image import info init join join-token leave log-level login logout logs machine namespace network node plugin port-forward queue rebalance restore role rollout rotate-key route secret service service-account service-name stack swarm top ui unlock unlock-key update user version volume webhook whoami")]
    [TestCase("jo", "join join-token")]
    [TestCase("node |", "demote drain inspect ls promote ps replace rm update usage")]
    [TestCase("service ps --no|", "--no-resolve --no-trunc")]
    [TestCase("node update --availability |", "active drain pause")]
    [TestCase("node update --role |", "manager worker")]
    [TestCase("node promote |", "node1")]
    [TestCase("node demote --f|", "--force")]
    [TestCase("service ps |", "db web")]
    [TestCase("rebalance |", "db web")]
    [TestCase("service create --rebalance |", "auto off")]
    [TestCase("service scale w", "web=")]
    [TestCase("node inspect |", "node1")]
    [TestCase("network |", "create inspect ls prune rm share unshare")]
    [TestCase("network rm |", "host my_net")]
    [TestCase("service create --network |", "host my_net")]
    [TestCase("service create --network-from |", "db web")]
    [TestCase("secret |", "create history inspect ls rm rollback update")]
    [TestCase("secret rm |", "password")]
    [TestCase("secret update |", "password")]
    [TestCase("secret update password |", "")]
    [TestCase("service create --secret |", "password")]
    [TestCase("config create --template-driver |", "golang")]
    [TestCase("hook |", "create deliveries inspect ls redeliver rm test")]
    [TestCase("hook deliveries |", "alarm")]
    [TestCase("service hook |", "db web")]
    [TestCase("stack |", "config deploy diff history logs ls ps rm rollback services")]
    [TestCase("stack rm |", "shop")]
    [TestCase("stack deploy --resolve-image |", "always changed never")]
    [TestCase("swarm |", "ca init join join-token leave unlock unlock-key update")]
    [TestCase("explain |", "node service task")]
    [TestCase("explain service |", "db web")]
    [TestCase("explain node |", "node1")]
    [TestCase("join-token |", "manager worker")]
    [TestCase("-n |", "blue default")]
    [TestCase("--namespace b", "blue")]
    [TestCase("stack deploy -n |", "blue default")]
    [TestCase("stack ls --n|", "--namespace")]
    [TestCase("service logs -n |", "")]
    [TestCase("service logs -n 5 |", "db web")]
    [TestCase("-n blue service ps |", "api")]
    [TestCase("service ps -n blue |", "api")]
    [TestCase("secret update --namespace=blue |", "key")]
    [TestCase("nonsense |", "")]
    [TestCase("--nonsense |", "")]
    public async Task Completions_include_commands_flags_and_live_object_names(string line, string expected)
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /services", """[{"ID":"1","Spec":{"Name":"web"}},{"ID":"2","Spec":{"Name":"db","Labels":{"com.docker.stack.namespace":"shop"}}}]""")
            .On("GET /networks", """[{"Id":"1","Name":"my_net"},{"Id":"2","Name":"host"}]""")
            .On("GET /secrets", """[{"ID":"1","Spec":{"Name":"password"}}]""")
            .On("GET /swarmnet/v1/namespaces", """[{"Name":"default"},{"Name":"blue"}]""")
            .On("GET /ns/blue/services", """[{"ID":"3","Spec":{"Name":"api"}}]""")
            .On("GET /ns/blue/secrets", """[{"ID":"2","Spec":{"Name":"key"}}]""")
            .On("GET /hooks", """[{"ID":"1","Spec":{"Name":"alarm"}}]""")
            .On("GET /nodes", """[{"ID":"n","Description":{"Hostname":"node1"}}]""");
        // The fake clock disables the completion timeout, which a busy machine could exceed.
        var outcome = await CliRun.RunAsync(
            context => context with { Clock = new FakeTimeProvider() },
            ["-H", daemon.Address, "__complete", "--", .. line.Split(' ').Select(word => word.TrimEnd('|'))]);
        Assert.That(outcome.Out.TrimEnd('\n').Replace('\n', ' '), Is.EqualTo(expected));
        Assert.That(outcome.Error, Is.Empty);
        Assert.That(outcome.ExitCode, Is.Zero);
    }

    [Test]
    public async Task Without_a_daemon_there_are_no_names_and_no_error()
    {
        var outcome = await CliRun.RunAsync("-H", "unix:///nonexistent.sock", "__complete", "--", "service", "ps", "");
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, "", "")));
    }
}
