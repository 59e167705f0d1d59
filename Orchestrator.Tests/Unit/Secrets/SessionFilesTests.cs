using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions.Secrets;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Secrets;

public sealed class SessionFilesTests
{
    private static readonly NodeId Here = new("here");

    private ControlPlane _plane = null!;

    [SetUp]
    public void SetUp() => _plane = NetworkedPlane.Create();

    [Test]
    public void An_agent_gets_the_files_of_its_tasks_once_and_forgets_them_after_the_last()
    {
        AddFiles("db", "cert", "other");
        var (web, worker) = (AddService("web", "db", "cert"), AddService("worker", "db"));
        AddTask("a", web, "here");
        AddTask("b", worker, "here");
        AddTask("c", AddService("elsewhere", "other"), "there");
        var files = new SessionFiles([]);

        Assert.That(Sent(files), Is.EqualTo(new[] { "+cert +db" }));
        Assert.That(Sent(files), Is.Empty);
        _plane.ChangeTask("a", task => task with { Desired = TaskState.Shutdown });
        Assert.That(Sent(files), Is.Empty, "it still runs");
        _plane.ChangeTask("a", task => task with { Status = new TaskStatus { State = TaskState.Shutdown } });
        Assert.That(Sent(files), Is.EqualTo(new[] { "-cert" }));
        _plane.Apply(Change.Delete(_plane.State.Task(new TaskId("b"))!));
        Assert.That(Sent(files), Is.EqualTo(new[] { "-db" }));
    }

    [Test]
    public void What_an_agent_has_from_an_earlier_session_is_not_sent_again()
    {
        AddFiles("db", "cert");
        AddTask("a", AddService("web", "db", "cert"), "here");
        Assert.That(Sent(new SessionFiles([new FileId("gone"), new FileId("db")])), Is.EqualTo(new[] { "-gone", "+cert" }));
    }

    [Test]
    public void Many_files_come_in_frames_that_an_agent_can_read()
    {
        string[] names = [.. Enumerable.Range(10, 70).Select(number => $"f{number}")];
        AddFiles(names);
        AddTask("a", AddService("web", names), "here");
        var sets = new SessionFiles([]).Next(_plane.State, Here);
        Assert.That(sets.Select(set => set.Put.Length), Is.EqualTo(new[] { 32, 32, 6 }));
    }

    private void AddFiles(params string[] names) => _plane.Apply(
        [.. names.Select(name => Change.Create(new Secret { Id = new FileId(name), Name = name, Data = new byte[3] }))]);

    private ServiceId AddService(string name, params string[] secrets) => _plane.AddService(name, 0, spec => spec with
    {
        Template = spec.Template with
        {
            Container = spec.Template.Container with
            {
                Secrets = [.. secrets.Select(secret => new FileReference
                {
                    Id = new FileId(secret), Name = secret, Target = secret,
                })],
            },
        },
    });

    private void AddTask(string id, ServiceId service, string node) => _plane.Apply(Change.Create(new ServiceTask
    {
        Id = new TaskId(id),
        ServiceId = service,
        Revision = 1,
        Slot = 1,
        NodeId = new NodeId(node),
        Desired = TaskState.Running,
        Status = new TaskStatus { State = TaskState.Running },
    }));

    /// <summary>One line per frame that is sent.</summary>
    private string[] Sent(SessionFiles files) =>
    [
        .. files.Next(_plane.State, Here).Select(set => string.Join(' ', set.Removed.Select(id => $"-{id.Value}")
            .Concat(set.Put.Select(content => $"+{content.Id.Value}").Order(StringComparer.Ordinal)))),
    ];
}
