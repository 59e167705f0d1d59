using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>Public manifests and the samples, from the command line to a manager that has no agents and pulls nothing.</summary>
public sealed class DeployedManifestsTests
{
    private static readonly Dictionary<string, string> Refusals = new()
    {
        ["bookinfo"] = "bookinfo-gateway.yaml:1: Gateway bookinfo-gateway: is not supported",
    };

    private static IEnumerable<TestCaseData> Sets =>
        from parent in new List<string> { $"{Environment.GetEnvironmentVariable("SWARMNET_TEST_FILES")}/kubernetes", $"{Tests.Unit.Rules.SourceTree.RootDirectory}/samples/kubernetes" }
        where parent != "/kubernetes" && Directory.Exists(parent)
        from folder in Directory.GetDirectories(parent).Order(StringComparer.Ordinal)
        select new TestCaseData(folder).SetArgDisplayNames($"{Path.GetFileName(Path.GetDirectoryName(parent))}/{Path.GetFileName(folder)}");

    [TestCaseSource(nameof(Sets))]
    [Category("Slow")]
    public async Task A_set_is_deployed_once_and_removed_or_else_refused_with_its_reason(string folder)
    {
        await using var host = await ApiHost.StartManagerAsync();
        var space = await PrepareAsync(host, folder);
        string[] deploy = ["stack", "deploy", "-d", "--prune", "--resolve-image", "never", "-c", folder, "demo"];
        if (!await IsAcceptedAsync(host, folder, deploy))
            return;
        var index = host.State.Index;
        Assert.That((await OkAsync(host, deploy), host.State.Index), Is.EqualTo(("", index)));
        await OkAsync(host, ["stack", "rm", "-n", space, "demo"]);
        AssertEmpty(host.State);
        Assert.That(host.State.Networks.Count, Is.EqualTo(1), "only the ingress network");
    }

    [TestCaseSource(nameof(Sets))]
    [Category("Slow")]
    public async Task A_set_is_applied_once_and_deleted(string folder)
    {
        await using var host = await ApiHost.StartManagerAsync();
        await PrepareAsync(host, folder);
        string[] apply = ["apply", "--resolve-image", "never", "-f", folder];
        if (!await IsAcceptedAsync(host, folder, apply))
            return;
        var index = host.State.Index;
        var again = await RunAsync(host, apply);
        Assert.That(again.Out.Split('\n', StringSplitOptions.RemoveEmptyEntries), Is.Not.Empty.And.All.Match(@" (unchanged|skipped \(Helm hook\))$"), again.Error);
        Assert.That((again.Error, host.State.Index), Is.EqualTo(("", index)));
        Assert.That(await OkAsync(host, ["get", "all", "-A", "-o", "json"]), Does.Contain("\"items\""));
        var deleted = await RunAsync(host, ["delete", "-f", folder]);
        // This manager runs no loop that forgets the revisions of removed services.
        Assert.That(deleted.ExitCode == 0 || deleted.Error.Contains("still has tasks or revisions", StringComparison.Ordinal), deleted.Error);
        AssertEmpty(host.State);
    }

    /// <returns>the namespace that the set names, which is created unless the set defines it</returns>
    private static async Task<string> PrepareAsync(ApiHost host, string folder)
    {
        var objects = (await RunAsync(host, ["stack", "config", "-c", folder])).Out;
        var space = objects.Split('\n').FirstOrDefault(line => line.StartsWith("  namespace: ", StringComparison.Ordinal))?.Split(' ')[^1].Trim('"') ?? "default";
        if (space != "default" && !objects.Contains("\nkind: Namespace\n", StringComparison.Ordinal))
            await OkAsync(host, ["namespace", "create", space]);
        return space;
    }

    private static async Task<bool> IsAcceptedAsync(ApiHost host, string folder, string[] command)
    {
        var index = host.State.Index;
        var outcome = await RunAsync(host, command);
        if (Refusals.TryGetValue(Path.GetFileName(folder), out var reason))
        {
            Assert.That(outcome.Error, Does.Contain("so nothing was sent").And.Match(reason));
            Assert.That(host.State.Index, Is.EqualTo(index));
            return false;
        }
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error[Math.Max(0, outcome.Error.IndexOf("Error:", StringComparison.Ordinal))..]);
        Assert.That(host.State.Services.Count, Is.Positive);
        return true;
    }

    private static void AssertEmpty(StateSnapshot state) => Assert.That(
        state.Services.Count + state.Secrets.Count + state.Configs.Count + state.All(StoredKinds.ServiceNames).Count, Is.Zero);

    private static async Task<string> OkAsync(ApiHost host, string[] args)
    {
        var outcome = await RunAsync(host, args);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Out;
    }

    private static Task<CliOutcome> RunAsync(ApiHost host, string[] args) => CliRun.RunAsync(
        context => context with { ReadFile = File.ReadAllBytes },
        ["-H", host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. args]);
}
