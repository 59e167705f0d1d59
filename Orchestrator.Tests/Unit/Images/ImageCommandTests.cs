using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.CommandLine;
using static Orchestrator.Tests.Support.Builders.ImageArchives;

namespace Orchestrator.Tests.Unit.Images;

public sealed class ImageCommandTests
{
    private const string List = "GET /swarmnet/v1/images";
    private const string Plan = "POST /swarmnet/v1/images/plan";
    private const string Push = "POST /swarmnet/v1/images/push";

    private static readonly byte[][] Layers = [Layer("base", "lower content"), Layer("version", "upper content")];

    [Test]
    public async Task A_refused_partial_transfer_is_repeated_with_all_layers()
    {
        await using var daemon = await StartAsync("""{"Hostname":"a","PresentLayers":1},{"Hostname":"b","Skipped":"the node is down"}""");
        daemon.On(Push, """{"Hostname":"a","Error":"refused","NeedsAllLayers":true}""").On(Push, """{"Hostname":"a"}""");
        var outcome = await PushAsync(daemon, Gzip(Legacy("app:1", Layers)));
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(outcome.Out, Does.StartWith("app:1@sha256:"));
        Assert.That(outcome.Error, Does.Contain("a: sent 2 of 2 layers").And.Contain("b: skipped: the node is down"));
        Assert.That(
            daemon.Seen.Where(seen => $"POST {seen.Path}" == Push).Select(seen => seen.Body.Contains("lower content", StringComparison.Ordinal)),
            Is.EqualTo(new[] { false, true }));
    }

    [Test]
    public async Task A_node_with_the_content_gets_data_only_if_it_has_lost_it([Values] bool isLost)
    {
        await using var daemon = await StartAsync("""{"Hostname":"a","HasContent":true}""");
        if (isLost)
            daemon.On(Push, """{"Hostname":"a","Error":"refused","NeedsAllLayers":true}""");
        daemon.On(Push, """{"Hostname":"a"}""");
        var outcome = await PushAsync(daemon, Legacy("app:1", Layers));
        Assert.That(outcome.Error, Does.Contain($"a: sent {(isLost ? 2 : 0)} of 2 layers"));
        Assert.That(
            daemon.Seen.Where(seen => $"POST {seen.Path}" == Push).Select(seen => seen.Body.Length > 0),
            Is.EqualTo(isLost ? new[] { false, true } : [false]));
    }

    [Test]
    public async Task A_terminal_shows_a_progress_bar()
    {
        await using var daemon = await StartAsync("""{"Hostname":"a"}""");
        daemon.On(Push, """{"Hostname":"a"}""");
        var outcome = await PushAsync(daemon, Legacy("app:1", Layers), isTerminal: true);
        Assert.That(outcome.Error, Does.Contain("[====================]"));
    }

    [TestCase("""{"Hostname":"a","Skipped":"the node is down"}""", "no node received app:1")]
    [TestCase("""{"Hostname":"a"},{"Hostname":"b","Error":"no space"}""", "failed on 1 of 2 nodes")]
    public async Task A_push_that_reaches_no_node_or_fails_on_one_is_an_error(string nodes, string error)
    {
        await using var daemon = await StartAsync(nodes);
        daemon.On(Push, """{"Hostname":"a"}""");
        var outcome = await PushAsync(daemon, Legacy("app:1", Layers));
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Failed));
        Assert.That(outcome.Error, Does.Contain(error));
    }

    [Test]
    public async Task An_unnamed_image_takes_the_name_of_the_argument()
    {
        await using var daemon = await StartAsync("""{"Hostname":"a"}""");
        daemon.On(Push, """{"Hostname":"a"}""");
        Assert.That((await PushAsync(daemon, Legacy(null, Layers))).Error, Does.Contain("the archive has no image names"));
        Assert.That((await PushAsync(daemon, Legacy(null, Layers), name: "web")).Out, Does.StartWith("web:latest@"));
        Assert.That((await PushAsync(daemon, Legacy("app:1", Layers), name: "web")).Error, Does.Contain("It has: app:1"));
    }

    [TestCase("image push app", "not allowed")]
    [TestCase("image push --input /project/images.tar", "no such file")]
    [TestCase("stack deploy --build shop", "not allowed to run programs: docker")]
    public async Task A_command_of_the_web_UI_reaches_neither_the_engine_nor_files(string command, string error)
    {
        await using var daemon = (await StartAsync("")).On("GET /swarmnet/v1/whoami", """{"Namespace":"default"}""").On("GET /services", "[]");
        var outcome = await CliRun.RunAsync(
            host => new CliContext
            {
                Out = host.Out, Error = host.Error,
                ReadFile = path => path == "/compose.yaml" ? "services: { web: { build: . } }"u8.ToArray() : throw new FileNotFoundException(),
            },
            ["-H", daemon.Address, .. command.Split(' ')]);
        Assert.That(outcome.Error, Does.Contain(error));
    }

    private static async Task<FakeDaemon> StartAsync(string nodes) =>
        (await FakeDaemon.StartAsync()).On(List, "[]").On(Plan, $$"""{"TaggedAt":1,"Nodes":[{{nodes}}]}""");

    private static Task<CliOutcome> PushAsync(FakeDaemon daemon, byte[] archive, bool isTerminal = false, string? name = null) =>
        CliRun.RunAsync(
            context => context with { OpenInput = () => new MemoryStream(archive), ErrorIsTerminal = isTerminal },
            ["-H", daemon.Address, "image", "push", "--input", "-", .. name is null ? [] : new[] { name }]);
}
