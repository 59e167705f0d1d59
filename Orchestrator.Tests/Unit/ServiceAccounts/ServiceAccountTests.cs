using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.ServiceAccounts;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Builders.PrivilegeRig;

namespace Orchestrator.Tests.Unit.ServiceAccounts;

public sealed class ServiceAccountTests
{
    private const string Accounts = "/swarmnet/v1/service-accounts";

    private ApiHost _host = null!;

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    [SetUp]
    public async Task SetUp() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task TearDown() => await _host.DisposeAsync();

    [Test]
    public async Task The_commands_create_list_and_remove_accounts()
    {
        Task<CliOutcome> Run(params string[] args) => CliRun.RunAsync(["-H", _host.Address.Replace("http", "tcp", StringComparison.Ordinal), .. args]);
        Assert.That((await Run("service-account", "create", "bot")).Error, Does.Contain("--role is required"));
        Assert.That(await Run("service-account", "create", "bot", "--role", "viewer"), Is.EqualTo(new CliOutcome(0, "bot\n", "")));
        await _host.CreateAsync(Spec("app", service: Label("service-account", "bot")));
        Assert.That((await Run("service-account", "ls")).Out, Does.Match(@"bot +viewer:default +app"));
        Assert.That((await Run("service-account", "rm", "bot")).ExitCode, Is.Zero);
        Assert.That((await Run("service-account", "ls", "-q")).Out, Is.Empty);
    }

    [TestCase("""{"Name":"a/b","Roles":["viewer"]}""", 400, "Name")]
    [TestCase("""{"Name":"new"}""", 400, "at least one role")]
    [TestCase("""{"Name":"new","Roles":["nope"]}""", 400, "role nope does not exist")]
    [TestCase("""{"Name":"bot","Roles":["viewer"]}""", 409, "already exists")]
    public async Task A_bad_account_is_refused(string body, int status, string message)
    {
        await CreateAccountAsync("viewer");
        Assert.That(Expect(status, await _host.PostAsync(Accounts, body)).Message, Does.Contain(message));
    }

    [Test]
    public async Task Accounts_belong_to_a_namespace()
    {
        await _host.CreateNamespaceAsync("blue");
        await CreateAccountAsync("viewer");
        var blue = await _host.CreateUserAsync("qa1", "deployer:blue");
        Assert.That((await blue.GetAsync(Accounts)).Body.Trim(), Is.EqualTo("[]"));
        Expect(404, await blue.SendAsync("DELETE", $"{Accounts}/bot"));
        Expect(403, await blue.PostAsync(Accounts, """{"Name":"bot","Roles":["viewer:default"]}"""));
        var created = Expect(201, await blue.PostAsync(Accounts, """{"Name":"bot","Roles":["viewer"]}"""));
        Assert.That((string?)created.Json["Roles"]![0], Is.EqualTo("viewer:blue"));
    }

    [Test]
    public async Task Nobody_grants_borrows_or_removes_more_than_they_hold()
    {
        var deployer = await _host.CreateUserAsync("dev2", "deployer");
        Expect(403, await deployer.PostAsync(Accounts, """{"Name":"root","Roles":["admin"]}"""));
        var task = await RunWithAccountAsync("operator");
        Assert.That(Expect(403, await deployer.CreateAsync(Spec("own", service: Label("service-account", "bot")))).Message,
            Does.Contain("service account bot"));
        Expect(403, await deployer.CreateAsync(Spec("side", service: Label("volumes-from", "app"))));
        Expect(403, await _host.EditAsync(deployer, "app", spec => spec["Labels"] = null));
        Expect(403, await deployer.GetAsync($"/swarmnet/v1/tasks/{task.Id}/download"));
        Expect(403, await deployer.SendAsync("DELETE", $"{Accounts}/bot"));
    }

    [Test]
    public async Task A_deployer_may_create_a_sidecar_before_its_own_service_with_an_account()
    {
        var deployer = await _host.CreateUserAsync("dev2", "deployer");
        await CreateAccountAsync("viewer");
        Expect(201, await deployer.CreateAsync(Spec("side", service: Label("volumes-from", "app"))));
        Expect(409, await _host.PostAsync("/services/create", Spec("app", service: Label("service-account", "bot"))));
        Expect(201, await deployer.CreateAsync(Spec("app", service: Label("service-account", "bot"))));
    }

    [Test]
    public async Task A_service_never_inherits_a_later_account_of_the_same_name()
    {
        Expect(400, await _host.PostAsync("/services/create", Spec("early", service: Label("service-account", "bot"))));
        await RunWithAccountAsync("viewer");
        Expect(204, await _host.SendAsync("DELETE", $"{Accounts}/bot"));
        Expect(200, await _host.EditAsync(null, "app", Scale));
        Expect(409, await _host.PostAsync(Accounts, """{"Name":"bot","Roles":["admin"]}"""));
    }

    [Test]
    public async Task A_token_has_the_roles_of_its_account()
    {
        var task = await RunWithAccountAsync("viewer");
        var bot = new TestUser(_host, Issuer().Next(_host.State, Now)!.Tokens[task.Key]);
        Assert.That(Expect(200, await bot.GetAsync("/swarmnet/v1/whoami")).Body, Does.Contain("service-account:default/bot"));
        Expect(200, await bot.GetAsync("/services"));
        Expect(403, await bot.CreateAsync(Spec("more")));
    }

    [Test]
    public async Task A_token_stops_working([Values("task ended", "node lost", "account removed", "CA rotated")] string cause)
    {
        var task = await RunWithAccountAsync("viewer");
        var bot = new TestUser(_host, Issuer().Next(_host.State, Now)!.Tokens[task.Key]);
        await _host.ApplyAsync(Change.Update(task with { Desired = TaskState.Shutdown }));
        Expect(200, await bot.GetAsync("/services"));
        await (cause switch
        {
            "task ended" => _host.ApplyAsync(Change.Update(_host.State.Task(task.Id)! with { Status = new() { State = TaskState.Shutdown } })),
            "node lost" => _host.ApplyAsync(Change.Update(_host.State.Node(FakeNode.Id)! with { Status = new() { State = NodeState.Down } })),
            "account removed" => _host.SendAsync("DELETE", $"{Accounts}/bot"),
            _ => RotateAsync(),
        });
        Expect(401, await bot.GetAsync("/services"));
    }

    [Test]
    public async Task Tokens_are_renewed_before_they_expire_and_after_a_rotation_without_a_write()
    {
        var task = await RunWithAccountAsync("viewer");
        var (issuer, clock, index) = (Issuer(), new FakeTimeProvider(), _host.State.Index);
        var start = clock.GetUtcNow();
        var first = issuer.Next(_host.State, start)!.Tokens[task.Key];
        Assert.That(issuer.Next(_host.State, start), Is.Null);
        Assert.That(Issuer().Next(_host.State, start)!.Tokens[task.Key], Is.EqualTo(first), "a new leader issues the same");

        var wakes = 0;
        await using var timer = issuer.WakeAtRenewal(clock, () => Interlocked.Increment(ref wakes));
        clock.Advance(SessionTokens.RenewalInterval);
        await Eventually.True("the session is woken", () => Volatile.Read(ref wakes) == 1);
        var second = issuer.Next(_host.State, clock.GetUtcNow())!.Tokens[task.Key];
        Assert.That(Accepts(first, clock.GetUtcNow()) && Accepts(second, start + SessionTokens.Lifetime));
        Assert.That(Accepts(first, start + SessionTokens.Lifetime), Is.False);
        Assert.That(_host.State.Index, Is.EqualTo(index));

        var before = _host.State;
        await RotateAsync();
        var renewed = issuer.Next(_host.State, clock.GetUtcNow())!;
        Assert.That(renewed.CaCertificate, Is.Not.EqualTo(before.Access!.CaCertificate));
        Assert.That(Accepts(renewed.Tokens[task.Key], clock.GetUtcNow()));
    }

    [Test]
    public async Task No_altered_token_is_accepted()
    {
        var task = await RunWithAccountAsync("viewer");
        var (token, random) = (Issuer().Next(_host.State, Now)!.Tokens[task.Key], new Random(1));
        string[] pieces = ["", ".", "0", "9", "-", "A", "=", " ", "\0", "é", "99999999999999999999"];
        for (var round = 0; round < 5000; round++)
        {
            var at = random.Next(token.Length + 1);
            var altered = token[..at] + pieces[random.Next(pieces.Length)] + token[Math.Min(token.Length, at + random.Next(3))..];
            Assert.That(Accepts(altered, Now), Is.EqualTo(altered == token), altered);
        }
    }

    private static SessionTokens Issuer() => new(FakeNode.Id, _ => ["tcp://10.0.0.1:2376"]);

    private bool Accepts(string token, DateTimeOffset now) => ServiceAccountTokens.CreateCheck(token)?.Invoke(_host.State, now) is not null;

    private async Task RotateAsync() => Assert.That(
        (await CliRun.RunAsync("-H", _host.Address.Replace("http", "tcp", StringComparison.Ordinal), "access", "ca", "--rotate", "--force")).ExitCode, Is.Zero);

    private async Task CreateAccountAsync(string role) =>
        Expect(201, await _host.PostAsync(Accounts, $$"""{"Name":"bot","Roles":["{{role}}"]}"""));

    private async Task<ServiceTask> RunWithAccountAsync(string role)
    {
        await CreateAccountAsync(role);
        var service = await _host.CreateAsync(Spec("app", service: Label("service-account", "bot")));
        return await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
    }
}
