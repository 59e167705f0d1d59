using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Core.Plugins;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Secrets;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Unit.Builders.ScriptedPlugins;

namespace Orchestrator.Tests.Unit.Secrets;

public sealed class SessionSecretsTests
{
    private static readonly NodeId Here = new("here");

    private readonly List<string> _sent = [];
    private ControlPlane _plane = null!;
    private ScriptedPlugins _plugins = null!;
    private FakeTimeProvider _clock = null!;
    private SessionSecrets _secrets = null!;

    [SetUp]
    public void SetUp()
    {
        (_plane, _plugins, _clock) = (NetworkedPlane.Create(), new ScriptedPlugins(), new FakeTimeProvider());
        _plane.Apply(Change.Create(Enabled("vault", ExtensionPoints.Secrets)));
        _plugins.Respond = (_, request) =>
            Ok($$"""{"value":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes($"for {request["task"]!["id"]}"))}}"}""");
        var context = new DispatchingContext(_plane.Store, null!, _clock, IdSource.Secure) { Plugins = _plugins };
        _secrets = new SessionSecrets(Here, new SecretFetcher(context), () => { });
        _sent.Clear();
    }

    [TearDown]
    public async Task TearDownAsync() => await _secrets.DisposeAsync();

    [Test]
    public async Task Each_unprepared_task_gets_its_own_value_once()
    {
        var web = AddService("db");
        AddTask("a", web);
        AddTask("running", web, TaskState.Running);
        await UntilSentAsync("a: for a");
        AddTask("b", web);
        await UntilSentAsync("b: for b");
        Assert.That((_sent.Count, _plugins.Requests.Count), Is.EqualTo((2, 2)));
        Assert.That($"{_plugins.Requests.First()["namespace"]} {_plugins.Requests.First()["secret"]!["options"]!["path"]}", Is.EqualTo("default db"));
    }

    [Test]
    public async Task A_hanging_secret_leaves_room_for_others_and_ends_with_the_session()
    {
        var respond = _plugins.Respond;
        _plugins.Respond = (name, request) => (string?)request["secret"]!["name"] == "slow"
            ? new TaskCompletionSource<PluginResponse>().Task
            : respond(name, request);
        var slow = AddService("slow");
        for (var number = 0; number <= SecretFetcher.CallsPerPlugin; number++)
            AddTask($"a{number}", slow);
        AddTask("b", AddService("db"));
        await UntilSentAsync("b: for b");
        Assert.That(_plugins.Requests, Has.Count.EqualTo(SecretFetcher.CallsPerSecret + 1));
    }

    [Test]
    public async Task A_failure_is_reported_once_and_retried()
    {
        var respond = _plugins.Respond;
        _plugins.Respond = new ScriptedPlugins().Respond;
        AddTask("a", AddService("db"));
        await UntilSentAsync("a: it is not running");
        await Eventually.True("two retries", () => Advance() && _plugins.Requests.Count >= 3);
        _plugins.Respond = respond;
        await UntilSentAsync("a: for a");
        Assert.That(_sent, Has.Count.EqualTo(2));
    }

    [Test]
    public void A_secret_with_a_driver_is_sent_with_the_name_of_its_driver()
    {
        AddTask("a", AddService("db"));
        Assert.That(new SessionFiles([]).Next(_plane.State, Here).Single().Put.Single().Driver, Is.EqualTo("vault"));
    }

    [TestCase("hunter2"), TestCase("[]"), TestCase("{}"), TestCase("""{"value":"hunter2"}"""), TestCase("""{"value":null}""")]
    [TestCase("""{"value":""}"""), TestCase("""{"value":7}""")]
    public void A_bad_response_gives_no_value_and_is_not_quoted(string body)
    {
        Assert.That(SecretProviderCall.ReadValue(new PluginResponse(200, Encoding.UTF8.GetBytes(body)), out var problem), Is.Empty);
        Assert.That(problem, Is.Not.Empty.And.Not.Contain("hunter2"));
    }

    private bool Advance()
    {
        _clock.Advance(SecretFetcher.Retry.Cap);
        return true;
    }

    private Task UntilSentAsync(string line) => Eventually.True(line, () =>
    {
        _sent.AddRange(_secrets.Next(_plane.State).SelectMany(set => set.Provided)
            .Select(one => $"{one.TaskId}: {one.Error}{Encoding.UTF8.GetString(one.Data.Span)}"));
        return Advance() && _sent.Contains(line);
    });

    private ServiceId AddService(string secret)
    {
        var driver = new DriverConfig { Name = "vault", Options = StringMap.Empty.Add("path", secret) };
        _plane.Apply(Change.Create(new Secret { Id = new FileId(secret), Name = secret, Driver = driver }));
        return _plane.AddService($"uses-{secret}", 0, spec => spec with
        {
            Template = spec.Template.MapContainers(container => container with
            {
                Secrets = [new FileReference { Id = new FileId(secret), Name = secret, Target = secret }],
            }),
        });
    }

    private void AddTask(string id, ServiceId service, TaskState state = TaskState.Assigned) => _plane.Apply(Change.Create(new ServiceTask
    {
        Id = new TaskId(id), ServiceId = service, Revision = 1, Slot = 1, NodeId = Here, Desired = TaskState.Running,
        Status = new TaskStatus { State = state },
    }));
}
