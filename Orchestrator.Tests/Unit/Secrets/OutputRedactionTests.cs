using System.Text;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Leader.Backups;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Tasks;

namespace Orchestrator.Tests.Unit.Secrets;

public sealed class OutputRedactionTests
{
    private const string Url = "postgres://app:hunter2@db/shop";
    private const string Withheld = "(output withheld: it could reveal a short secret)";
    private static readonly FileReference File = new() { Id = new FileId("f1"), Name = "url", Target = "url" };
    private static readonly SecretOrConfigSet Content = new() { Put = [new() { Id = File.Id, Data = Encoding.UTF8.GetBytes(Url) }] };

    [TestCase(Url, $"bad URL {Url}.", "bad URL <hidden>.")]
    [TestCase("postgres://app:hunter2hunter@db", "refused hunter2hunter", "refused <hidden>")]
    [TestCase("{\n  \"key\": \"0123456789abcdef\"\n}", """{"up":false}""", """{"up":false}""")]
    [TestCase("0123456789abcdefghijklmnop", "key 456789abcdefghi...", "key <hidden>...")]
    [TestCase("", "Bearer swarmnet-task_t.a.1.x-Y_z expired", "Bearer <hidden> expired")]
    [TestCase(Url, "db:5432 - no response", "db:5432 - no response")]
    public void Secrets_and_their_parts_are_hidden(string secret, string output, string expected) =>
        Assert.That(OutputRedaction.Redact(output, [secret], mayBeTruncated: false), Is.EqualTo(expected));

    [TestCase("app", "application failed")]
    [TestCase("app\n", "connection refused")]
    [TestCase("password", "password authentication failed")]
    [TestCase("postgres://app:postgres@db", "postgresql is down")]
    [TestCase("first-long-line\napp", "application failed")]
    [TestCase(Url, "postgres refused hunter2")]
    [TestCase($"URL={Url}", "refused hunter2")]
    [TestCase("USER=app\r\nPASSWORD='hunter2'\r\n", "app: hunter2")]
    [TestCase("""{"password": "hunter2"}""", "password hunter2")]
    public void No_placeholder_stands_for_a_short_secret(string secret, string output) =>
        Assert.That(OutputRedaction.Redact(output, ["0123456789abcdef", secret], mayBeTruncated: false), Is.EqualTo(Withheld));

    [Test]
    public void No_output_stays_empty() => Assert.That(OutputRedaction.Redact("", ["app"], mayBeTruncated: false), Is.Empty);

    [Test]
    public void No_truncation_reveals_the_end_of_a_secret() => Assert.That(
        Enumerable.Range(0, Url.Length).Select(start => OutputRedaction.Redact($"{Url[start..]}!", [Url], mayBeTruncated: true)),
        Is.All.EqualTo("<hidden>!"));

    [Test]
    public async Task A_failed_health_check_does_not_quote_a_file_secret()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Context.Files.Apply(Content);
        var task = Assignments.Networked() with { Template = new() { Container = new() { Image = "app", Secrets = [File] } } };
        var ended = new ContainerObservation("c", task.TaskId, ContainerState.Exited) { HealthOutput = $"bad URL {Url}" };
        var record = TaskRecord.New(task) with { Unhealthy = true };
        ended = await Interruptions.CheckAsync(rig.Context, record, ended, CancellationToken.None);
        Assert.That(ended.LastLine, Is.EqualTo("bad URL <hidden>"));
    }

    [Test]
    public async Task The_secret_of_another_container_is_hidden_and_output_is_withheld_without_it()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var task = Assignments.Networked();
        var init = new PodContainer { Name = "setup", Kind = PodContainerKind.Init, Container = new() { Image = "app", Secrets = [File] } };
        task = task with { Template = task.Template with { Pod = new() { Containers = [init] } } };
        Assert.That(await QuotedOutput.RedactAsync(rig.Context, task, Url, CancellationToken.None), Is.Empty);
        rig.Context.Files.Apply(Content);
        Assert.That(await QuotedOutput.RedactAsync(rig.Context, task, Url, CancellationToken.None), Is.EqualTo("<hidden>"));
    }

    [Test]
    public async Task A_failed_dump_does_not_quote_a_secret()
    {
        var plane = new ControlPlane();
        plane.Apply(Change.Create(new Secret { Id = File.Id, Name = File.Name, Data = Content.Put[0].Data }));
        var db = plane.AddService("db", 1, spec => spec with { Template = new() { Container = new() { Image = "db", Secrets = [File] } } });
        plane.Settle();
        var nodes = new ScriptedNodes(async (_, _, stream) =>
        {
            await stream.WriteAsync(TaskFrame.Of(TaskFrameKind.Stderr, $"bad URL {Url[..18]}").ToBytes());
            await stream.WriteAsync(TaskFrame.Of(TaskFrameKind.Stderr, Url[18..]).ToBytes());
            await stream.WriteAsync(TaskFrame.Of(TaskFrameKind.Exit, 1).ToBytes());
        });
        var dump = new DumpCommand(nodes, plane.State, plane.Wanted(db)[0] with { NodeId = new NodeId("a") }, ["dump"]);
        var error = await Assert.ThrowsAsync<StorageException>(() => dump.ExportAsync((_, _) => Task.CompletedTask, CancellationToken.None));
        Assert.That(error?.Message, Is.EqualTo("the command exited with code 1: bad URL <hidden>"));
    }
}
