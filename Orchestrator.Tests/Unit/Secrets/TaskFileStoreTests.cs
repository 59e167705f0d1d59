using System.Text;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.Tests.Unit.Secrets;

public sealed class TaskFileStoreTests
{
    private static readonly TemplateContext Task = new() { TaskId = Assignments.Id(1), ServiceName = "web" };

    private string _root = "";
    private TaskFileStore _store = null!;

    [SetUp]
    public void SetUp()
    {
        _root = Path.Combine(Directory.CreateTempSubdirectory("swarmnet-test-").FullName, "memory");
        _store = new TaskFileStore(_root);
    }

    [TearDown]
    public void TearDown() => Directory.Delete(Path.GetDirectoryName(_root)!, recursive: true);

    [Test]
    public void Files_are_where_the_service_wants_them_with_its_mode()
    {
        Send("db", "hunter2");
        Send("conf", "port=80");
        var folder = _store.Prepare(Container([File("db", "db_password", 0x100)], [File("conf", "/etc/app/app.conf")]), Task)!;
        var files = folder.Files.ToArray();
        Assert.That(files.Select(file => file.Target), Is.EqualTo(new[] { "/run/secrets/db_password", "/etc/app/app.conf" }));
        Assert.That(files.Select(file => System.IO.File.ReadAllText(file.Path)), Is.EqualTo(new[] { "hunter2", "port=80" }));
        Assert.That(System.IO.File.GetUnixFileMode(files[0].Path), Is.EqualTo(UnixFileMode.UserRead));
        Assert.That(System.IO.File.GetUnixFileMode(folder.Path),
            Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute));
    }

    [TestCase("../../../../etc/passwd", "/etc/passwd")]
    [TestCase("a/../../b", "/run/b")]
    [TestCase("deep/below/it", "/run/secrets/deep/below/it")]
    public void No_target_leads_out_of_the_tasks_folder(string target, string inContainer)
    {
        Send("db", "x");
        var folder = _store.Prepare(Container([File("db", target)], []), Task)!;
        var file = folder.Files.Single();
        Assert.That(file.Target, Is.EqualTo(inContainer));
        Assert.That(Path.GetFullPath(file.Path), Is.EqualTo(file.Path).And.StartsWith(folder.SecretsPath + "/"));
        Assert.That(System.IO.File.Exists(file.Path));
    }

    [Test]
    public void Templates_are_filled_in_for_the_task()
    {
        Send("db", "hunter2");
        Send("conf", """{{.Service.Name}}:{{secret "db_password"}}@{{env "HOST"}}{{env "NONE"}}""", isTemplate: true);
        var container = Container([File("db", "db_password")], [File("conf", "/conf")]) with { Env = ["HOST=a=b"] };
        var folder = _store.Prepare(container, Task)!;
        Assert.That(System.IO.File.ReadAllText(folder.Files.Last().Path), Is.EqualTo("web:hunter2@a=b"));
    }

    [Test]
    public void A_template_keeps_every_byte_of_a_secret([Range(1, 5)] int seed)
    {
        var key = new byte[2000];
        new Random(seed).NextBytes(key);
        key = [.. key, .. "é\uFFFD😀\U0001F080"u8, 0xED, 0xB2, 0x80, 0xF0, 0x9F];
        _store.Apply(new SecretOrConfigSet { Put = [new SecretOrConfigContent { Id = new FileId("db"), Data = key }] });
        Send("conf", """{{secret "key"}}{{secret "key" | printf "%x"}}""", isTemplate: true);
        var folder = _store.Prepare(Container([File("db", "key")], [File("conf", "/conf")]), Task)!;
        Assert.That(
            System.IO.File.ReadAllBytes(folder.Files.Last().Path),
            Is.EqualTo(key.Concat(Encoding.ASCII.GetBytes(Convert.ToHexStringLower(key)))));
    }

    [Test]
    public void A_template_with_an_unknown_secret_rejects_the_task_without_leaking_content()
    {
        Send("conf", """hunter2 {{secret "nope"}}""", isTemplate: true);
        var failure = Assert.Throws<RuntimeException>(() => _store.Prepare(Container([], [File("conf", "/conf")]), Task))!;
        Assert.That(failure.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(failure.Message, Does.Contain("no secret with the target \"nope\"").And.Not.Contain("hunter2"));
        Assert.That(Directory.Exists(Path.Combine(_root, Task.TaskId.Value)), Is.False);
    }

    [Test]
    public void A_task_waits_for_an_unsent_secret_and_a_revoked_one_leaves_the_cache()
    {
        var container = Container([File("db", "db")], []);
        var failure = Assert.Throws<RuntimeException>(() => _store.Prepare(container, Task))!;
        Assert.That(failure.Failure, Is.EqualTo(RuntimeFailure.Pending));
        Assert.That(failure.Message, Is.EqualTo("waiting for a manager to send secret db"));
        Send("db", "x");
        Assert.That(_store.ReceivedIds, Is.EqualTo(new[] { new FileId("db") }));
        _store.Prepare(container, Task);
        _store.Apply(new SecretOrConfigSet { Removed = [new FileId("db")] });
        Assert.That(_store.ReceivedIds, Is.Empty);
        Assert.That(_store.Prepare(container, Task)!.Files.Select(file => System.IO.File.ReadAllText(file.Path)),
            Is.EqualTo(new[] { "x" }), "its own task keeps it, also for another daemon");
    }

    [Test]
    public void Nothing_stays_of_tasks_that_ended()
    {
        Send("db", "x");
        foreach (var number in Enumerable.Range(1, 3))
            _store.Prepare(Container([File("db", "db")], []), Task with { TaskId = Assignments.Id(number) });
        _store.Remove(Assignments.Id(1));
        _store.Remove(Assignments.Id(1));
        _store.RemoveAllExcept([Assignments.Id(2)]);
        Assert.That(Directory.EnumerateFileSystemEntries(_root).Select(Path.GetFileName),
            Is.EqualTo(new[] { Assignments.Id(2).Value }));
        _store.Remove(Assignments.Id(2));
        Assert.That(Directory.Exists(_root), Is.False);
    }

    [Test]
    public void A_host_without_tmpfs_rejects_only_tasks_with_files()
    {
        var store = new TaskFileStore("");
        Assert.That(store.IsAvailable, Is.False);
        Assert.That(store.Prepare(Container([], []), Task), Is.Null);
        store.Remove(Task.TaskId);
        store.RemoveAllExcept([]);
        Assert.That(() => store.Prepare(Container([File("db", "db")], []), Task),
            Throws.TypeOf<RuntimeException>().With.Message.Contains("mount a tmpfs at /run"));
    }

    private void Send(string id, string text, bool isTemplate = false) => _store.Apply(new SecretOrConfigSet
    {
        Put = [new SecretOrConfigContent { Id = new FileId(id), Data = Encoding.UTF8.GetBytes(text), IsTemplate = isTemplate }],
    });

    private static FileReference File(string id, string target, uint mode = 0x124) =>
        new() { Id = new FileId(id), Name = id, Target = target, Mode = mode };

    private static ContainerSpec Container(ImmutableArray<FileReference> secrets, ImmutableArray<FileReference> configs) =>
        new() { Image = "web:1", Secrets = secrets, Configs = configs };
}
