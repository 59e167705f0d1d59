using Orchestrator.Tests.Integration.Backups;

namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>Runs the commands of "Give each pull request a preview" with the token of its pipeline, beside production.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class PreviewGuideTests : ManualTests
{
    private const string Guide = "../deploy/previews.md";

    private const string Project = """
        cat >compose.yaml <<'END'
        services:
          web:
            build: .
            init: true
            command: httpd -f -p 80 -h /site
            volumes: ["data:/data"]
            secrets: [key]
            deploy: {labels: {swarmnet.domain: shop.example.com, swarmnet.domain.port: "80"}}
        volumes: {data: {}}
        secrets: {key: {file: ./key}}
        END
        printf 'FROM busybox:local\nCOPY page /site/index.html\n' >Dockerfile
        """;

    private static readonly string Samples = $"{Programs.RepositoryRoot}/samples/previews";

    private string Pipeline => $"export SWARMNET_HOST=tcp://{Lab.Address(1)}:2376 SWARMNET_CA_CERT=ca.pem SWARMNET_TOKEN=$(cat previews.token)";

    [Test]
    public async Task Two_previews_serve_their_own_code_sleep_and_are_removed_with_their_volumes()
    {
        await StartClusterAsync(hosts: 1);
        await RunAsync(BlocksOf("../secure/users.md", "Turn on the TLS listener")[0]);
        var (deploy, remove) = BlocksOf(Guide, "Deploy and remove it") is [var first, var second] ? (first, second) : default;
        RequireSamplesMatch(deploy, remove);
        await RunAsync($"{Project}\necho production | tee page >key; swarmnet stack deploy -q --build shop");
        await RunAsync(BlocksOf(Guide, "Give each pull request a preview")[0]);
        await RunAsync($"sed s/15m/5s/ {Samples}/compose.preview.yaml >compose.preview.yaml; echo test >key");
        foreach (var request in (int[])[1, 12])
            await RunAsync($"{Pipeline} PR={request}; echo request-{request} >page; {deploy}");

        await AwaitAsync($"{Pipeline}; swarmnet service ls", @"(?s)pr-1_web +\w+ +0/0.*pr-12_web +\w+ +0/0|pr-12_web +\w+ +0/0.*pr-1_web +\w+ +0/0");
        Assert.That(await Task.WhenAll(VisitAsync("pr-1.preview"), VisitAsync("pr-12.preview")), Is.EqualTo(["request-1", "request-12"]));

        await RunAsync("""printf 'secrets: {key: !override {external: true, name: shop_key}}\n' >theft.yaml""");
        var theft = await TryAsync($"{Pipeline} PR=13; {deploy.Replace("-c compose.preview.yaml", "-c compose.preview.yaml -c theft.yaml")}");
        Assert.That((theft.ExitCode, theft.Errors.Contains("shop_key")), Is.EqualTo((3, true)), theft.Errors);
        Assert.That((await TryAsync($"{Pipeline}; swarmnet --namespace default secret ls")).Errors, Does.Contain("lacks the permission"));

        foreach (var request in (int[])[1, 1, 13]) // a removal may be repeated, or follow a failed deployment
            await RunAsync($"{Pipeline} PR={request}; {remove}");
        Assert.That(await RunAsync($"{Pipeline}; swarmnet volume ls -q; swarmnet secret ls --format '{{{{.Name}}}}'"), Is.EqualTo("pr-12_data\npr-12_key"));
        Assert.That(await Lab.DockerAsync(1, "volume", "ls", "-q"), Does.Not.Contain("pr-1_").And.Contain("shop_data"));
        Assert.That(await Task.WhenAll(VisitAsync("shop"), VisitAsync("pr-12.preview")), Is.EqualTo(["production", "request-12"]));
    }

    private static void RequireSamplesMatch(params string[] blocks)
    {
        var workflow = File.ReadLines($"{Samples}/previews.yml").Select(line => line.Trim());
        Assert.That(blocks.SelectMany(block => block.TrimEnd().Split('\n').Skip(1)), Is.SubsetOf(workflow));
        Assert.That(
            File.ReadAllText($"{Programs.RepositoryRoot}/docs/deploy/previews.md"),
            Does.Contain(string.Join('\n', File.ReadLines($"{Samples}/compose.preview.yaml").Skip(1))));
    }

    private async Task<string> VisitAsync(string name) => (await Lab.ClientAsync(
        "curl", "--noproxy", "*", "-fskm", "60", "--resolve", $"{name}.example.com:443:{Lab.Address(1)}", $"https://{name}.example.com/")).Succeeded();
}
