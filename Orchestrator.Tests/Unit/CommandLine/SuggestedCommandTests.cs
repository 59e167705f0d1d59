using System.Text.Json;
using System.Text.RegularExpressions;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Access;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.CommandLine;

public sealed class SuggestedCommandTests
{
    [TestCase("see swarmnet volume ls.", "see swarmnet -H HOST --namespace blue volume ls.")]
    [TestCase("swarmnet volume rm a --namespace red; or swarmnet get pods",
        "swarmnet -H HOST volume rm a --namespace red; or swarmnet -H HOST --namespace blue get pods")]
    [TestCase("run: swarmnet namespace create blue", "run: swarmnet -H HOST namespace create blue")]
    [TestCase("disable the swarmnet service, or upgrade its swarmnet version", null)]
    [TestCase("run swarmnet doctor on the node", null)]
    [TestCase("run this on a manager: swarmnet join-token worker", null)]
    [TestCase("swarmnet context use prod; swarmnet login; swarmnet service ls --help", null)]
    public async Task Errors_and_warnings_get_the_flags_that_their_commands_need(string text, string? expected)
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("GET /ns/blue/services", JsonSerializer.Serialize(new { message = text }), 500)
            .On("GET /ns/blue/swarmnet/v1/traffic", JsonSerializer.Serialize(new { Warnings = new[] { text } }));
        foreach (var command in (string[])["service ls", "top traffic"])
        {
            var outcome = await CliRun.RunAsync(["-n", "blue", "-H", daemon.Address, .. command.Split(' ')]);
            Assert.That(outcome.Error.Replace(daemon.Address, "HOST", StringComparison.Ordinal), Does.Contain(expected ?? text));
        }
    }

    [Test]
    public async Task Doctor_names_the_namespace_of_the_object_instead_of_the_selected_one()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("GET /ns/red/swarmnet/v1/doctor", """
            [{"Severity":"warn","Fix":"swarmnet volume reset a"},{"Severity":"warn","Fix":"swarmnet volume reset b --namespace blue"}]
            """);
        Assert.That((await CliRun.RunAsync(daemon, "-n", "red", "doctor")).Out,
            Does.Contain("swarmnet --namespace default volume reset a\n").And.Contain("swarmnet volume reset b --namespace blue\n"));
    }

    [Test]
    public async Task The_error_of_a_task_suggests_a_command_for_its_own_namespace()
    {
        await using var host = await TwoTeams.StartAsync();
        var task = host.State.In("").Tasks.Values.Single();
        await host.ApplyAsync(Change.Update(task with { Status = task.Status with { Error = "run swarmnet volume reset data" } }));
        Assert.That((await host.RunLineAsync("-n blue node ps node2")).Out, Does.Contain("swarmnet --namespace default volume reset data"));
    }

    [Test]
    public async Task Exec_without_a_running_task_suggests_a_complete_command([Values(0, 1)] int replicas)
    {
        await using var shop = await Tests.Unit.Volumes.CommandCluster.StartAsync();
        await shop.DeployAsync($"db: deploy: {{replicas: {replicas}, placement: {{constraints: [node.id==none]}}}}");
        Assert.That(() => TaskTargets.Find(shop.Cluster.State, replicas == 0 ? "shop_db" : "shop_db.1"),
            Throws.Exception.Message.EndsWith("service ps shop_db\""));
    }

    [Test]
    [Category("Slow")]
    public void Every_suggested_command_and_flag_exists()
    {
        var suggestion = new Regex(@"(?:: |[Ss]ee |[Rr]un |with |use |&& |\()'?swarmnet ([a-z][^"";,()'&|\\\n]*)");
        var (count, wrong) = (0, new List<string>());
        foreach (var file in SourceTree.Product.Where(file => file.Text.Contains("swarmnet ", StringComparison.Ordinal)))
            foreach (Match match in suggestion.Matches(Regex.Replace(file.Text, @"""\s+\+ \$?""|// .*", "")))
            {
                var words = Regex.Split(match.Groups[1].Value, @"\.(?: |$)| (?:and|or|with) ")[0].Split(' ');
                var found = CommandFinder.Find(Catalog.Root, [.. words.Select(word => word.Split('{')[0])]);
                if (found.Depth == 0 || words.Contains("--help"))
                    continue;
                count++;
                var flags = found.Entry.Build?.Invoke().Options.SelectMany(flag => flag.Aliases.Append(flag.Name));
                var used = found.Args.Where(word => Regex.IsMatch(word, "^--[a-z]")).Select(word => word.Split('=')[0]);
                if (flags is null || used.Except(flags).Except(GlobalOptions.Names).Any())
                    wrong.Add($"{file.Path}: {match.Value}");
            }
        Assert.That(count, Is.GreaterThan(150));
        Assert.That(wrong, Is.Empty);
    }
}
