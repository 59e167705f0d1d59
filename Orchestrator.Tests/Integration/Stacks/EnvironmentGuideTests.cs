using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Integration.Backups;

namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>Runs the commands of "Run staging and production", with a migration and two workers beside its site.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class EnvironmentGuideTests : ManualTests
{
    private const string Guide = "../deploy/environments.md";

    private const string Services = """
        x-swarmnet-semantics: compose
        services:
          db: {image: "busybox:local", init: true, command: sleep 9999, restart: always}
          migrate: {build: ., command: "true", depends_on: [db]}
          worker: &worker
            build: .
            restart: always
            depends_on: {migrate: {condition: service_completed_successfully}}
          mailer: *worker

        """;

    private const string Dockerfile = """
        FROM busybox:local
        COPY page /site/index.html
        CMD trap exit TERM; httpd -f -p 3000 -h /site & wait
        """;

    [Test]
    public async Task Production_runs_the_tested_build_and_reports_drift()
    {
        await StartClusterAsync(hosts: 2);
        await File.WriteAllTextAsync($"{Lab.ProjectOf(1)}/compose.yaml", FirstYamlOf(Guide).Replace("services:\n", Services));
        await File.WriteAllTextAsync($"{Lab.ProjectOf(1)}/Dockerfile", Dockerfile);
        await RunAsync(BlocksOf(Guide, "Run staging and production")[0]);
        await RunAsync(BlocksOf(Guide, "Describe both in one file")[0]);
        var (stage, promotion) = (BlocksOf(Guide, "Deploy to staging")[0], BlocksOf(Guide, "Promote to production"));
        var drift = BlocksOf(Guide, "Detect drift")[0];
        await RunAsync($"echo one >page; {stage}");
        await RunAsync(promotion[1]);

        var change = await RunAsync($"exec 2>&1; echo two >page; {stage}");
        Assert.That(change.Split('\n'), Has.Length.AtMost(20));
        Assert.That((await VisitAsync("staging"), await VisitAsync("shop")), Is.EqualTo(("two", "one")));

        await RunAsync("echo untested >page");
        Assert.That((await TryAsync(promotion[0])).ExitCode, Is.EqualTo(ExitCode.Changes));
        Assert.That(await RunAsync($"exec 2>&1; {promotion[1]}"), Does.Not.Match("Building|Pushed"));
        Assert.That(await VisitAsync("shop"), Is.EqualTo("two"));
        Assert.That(await RunAsync($"exec 2>&1; {drift}"), Does.Contain("shop_migrate would run"));

        await RunAsync(BlocksOf(Guide, "Undo a release")[0]);
        Assert.That((await VisitAsync("staging"), await VisitAsync("shop")), Is.EqualTo(("two", "one")));
        await RunAsync(drift);
        await RunAsync("swarmnet service scale -q -n production shop_web=1");
        Assert.That((await TryAsync(drift)).ExitCode, Is.EqualTo(ExitCode.Changes));
        var json = JsonNode.Parse(await RunAsync($"{promotion[1].TrimEnd()} --format json"))!;
        Assert.That((string?)json["Outcome"], Is.EqualTo("succeeded"));
        await RunAsync(drift);
    }

    private async Task<string> VisitAsync(string name) => (await Lab.ClientAsync(
        "curl", "--noproxy", "*", "-fskm", "60", "--resolve", $"{name}.example.com:443:{Lab.Address(1)}", $"https://{name}.example.com/")).Succeeded();
}
