using System.Text;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Secrets;

/// <summary>Rotation of secrets and configs: new versions under the same name.</summary>
public sealed class FileVersionEndpointTests
{
    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync() => host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [TestCase("secrets")]
    [TestCase("configs")]
    public async Task New_data_creates_a_version_that_takes_over_the_name(string kinds)
    {
        var first = await CreateAsync(kinds, "one", ""","Labels":{"env":"dev"},"Templating":{"Name":"golang"}""");
        var second = await AddAsync(kinds, "two", 201);
        Assert.That(second, Is.Not.EqualTo(first));
        var shown = (await host.GetAsync($"/{kinds}/db")).Json;
        Assert.That((string)shown["ID"]!, Is.EqualTo(second));
        Assert.That((string)shown["Spec"]!["Labels"]!["env"]!, Is.EqualTo("dev"), "what is not sent stays");
        Assert.That((string)shown["Spec"]!["Templating"]!["Name"]!, Is.EqualTo("golang"));
        Assert.That((await host.GetAsync($"/{kinds}")).Json.AsArray(), Has.Count.EqualTo(1), "docker's clients see the newest only");
        var versions = await host.GetAsync($"/v1.50/{kinds}/{first}/versions");
        Assert.That(versions.Json.AsArray().Select(one => ((string)one!["ID"]!, (int)one["Number"]!, (bool)one["Current"]!)),
            Is.EqualTo(new[] { (second, 2, true), (first, 1, false) }));
        Assert.That(versions.Body, Does.Not.Contain(Base64("one")).And.Not.Contain(Base64("two")));
    }

    [Test]
    public async Task Unchanged_data_creates_no_version_but_updates_labels()
    {
        var first = await CreateAsync("secrets", "one");
        Assert.That(await AddAsync("secrets", "one", 200), Is.EqualTo(first));
        Assert.That(await AddAsync("secrets", "one", 200, ""","Labels":{"env":"prod"}"""), Is.EqualTo(first));
        Assert.That(host.State.SecretNamed("db")!.Labels["env"], Is.EqualTo("prod"));
        Assert.That(await AddAsync("secrets", "one", 201, ""","Templating":{"Name":"golang"}"""), Is.Not.EqualTo(first));
        Assert.That(host.State.SecretNamed("db")!.IsTemplate, Is.True);
    }

    [Test]
    public async Task A_version_is_in_use_while_a_task_of_an_earlier_revision_starts_or_runs(
        [Values(TaskState.Starting, TaskState.Running)] TaskState state)
    {
        var id = await CreateAsync("secrets", "one");
        await host.PostAsync("/services/create", $$"""
            {"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app","Secrets":[
              {"SecretID":"{{id}}","SecretName":"db","File":{"Name":"db","UID":"0","GID":"0"} }]} } }
            """);
        await host.AddTaskAsync(host.State.ServiceNamed("web")!, 1, state, FakeNode.Id.Value);
        await AddAsync("secrets", "two", 201);

        var old = (await host.GetAsync("/secrets/db/versions")).Json[1]!;

        Assert.That(((int)old["Running"]!, old["OutdatedServices"]?.ToJsonString()), Is.EqualTo((1, """["web"]""")));
    }

    [Test]
    public async Task A_rollback_is_a_new_version_with_older_data()
    {
        await CreateAsync("configs", "one");
        await RefusedAsync("/configs/db/rollback", "", 400, "config db has no previous version");
        await AddAsync("configs", "two", 201);
        Assert.That(await RollBackAsync(""), Is.EqualTo((201, 3, "one")));
        Assert.That(await RollBackAsync(""), Is.EqualTo((201, 4, "two")), "a second one takes the first one back");
        Assert.That(await RollBackAsync("?to=2"), Is.EqualTo((200, 4, "two")));
        Assert.That(await RollBackAsync("?to=1"), Is.EqualTo((201, 5, "one")));
        await RefusedAsync("/configs/db/rollback?to=9", "", 404, "config db has no stored version 9: see swarmnet config history db");
        await RefusedAsync("/configs/db/rollback?to=x", "", 400, "to: 'x' is not a valid version number");

        async Task<(int Status, int Number, string Data)> RollBackAsync(string query)
        {
            var answer = await host.PostAsync($"/configs/db/rollback{query}", "");
            var config = host.State.ConfigNamed("db")!;
            Assert.That((string)answer.Json["ID"]!, Is.EqualTo(config.Id.Value));
            return (answer.Status, (int)config.Number, Encoding.UTF8.GetString(config.Data.Span));
        }
    }

    [TestCase("/secrets/nothing/versions", """{"Data":"b25l"}""", 404, "secret nothing not found")]
    [TestCase("/secrets/db/versions", "{}", 400, "secret data must be larger than 0 and less than 512000 bytes")]
    [TestCase("/secrets/db/versions", """{"Data":"b25l","Name":"other"}""", 400, "Name: a new version cannot rename secret db to 'other'")]
    [TestCase("/secrets/db/versions", """{"Data":"b25l","Driver":{"Name":"vault"}}""", 400, "Data: a secret with a driver gets its value from the plugin: omit the data")]
    [TestCase("/secrets/db/versions", """{"Data":"no base64!"}""", 400, "invalid JSON: Data has a value of the wrong type")]
    public async Task What_makes_no_sense_is_refused(string path, string body, int status, string message)
    {
        var id = await CreateAsync("secrets", "two");
        await RefusedAsync(path, body, status, message);
        Assert.That(host.State.SecretNamed("db")!.Id.Value, Is.EqualTo(id));
    }

    [Test]
    public async Task Docker_clients_cannot_change_data_under_an_id()
    {
        await CreateAsync("secrets", "one");
        var version = host.State.SecretNamed("db")!.Meta.Version;
        await RefusedAsync($"/secrets/db/update?version={version}", $$"""{"Name":"db","Data":"{{Base64("two")}}"}""", 400,
            "only updates to Labels are allowed");
    }

    [Test]
    public async Task Unpinned_services_get_the_new_version_and_report_the_cause()
    {
        var first = await CreateAsync("secrets", "one");
        var web = await ServiceAsync("web", first, follows: true);
        await ServiceAsync("stays", first, follows: false);
        var old = await host.AddTaskAsync(web, 1, TaskState.Running, FakeNode.Id.Value);
        var second = await AddAsync("secrets", "two", 201);

        web = host.State.ServiceNamed("web")!;
        Assert.That(SecretOf(web), Is.EqualTo(second));
        Assert.That(SecretOf(host.State.ServiceNamed("stays")!), Is.EqualTo(first));
        var versions = (await host.GetAsync("/secrets/db/versions")).Json.AsArray();
        Assert.That(versions.Select(one => ((int)one!["Running"]!, one["Services"]!.ToJsonString())), Is.EqualTo(new[]
        {
            (0, """[{"Name":"web"}]"""), (1, """[{"Name":"stays","Follow":false}]"""),
        }));

        var history = (await host.GetAsync("/swarmnet/v1/services/web/revisions")).Json.AsArray();
        Assert.That(history[^1]!["Changes"]!.ToJsonString(), Is.EqualTo("""
            [{"Field":"TaskTemplate.ContainerSpec.Secrets","Subject":"secret db","Before":"version 1","After":"version 2"}]
            """.Trim()));
        var next = await host.AddTaskAsync(web, 1, TaskState.Running, FakeNode.Id.Value);
        await host.ApplyAsync(
            Change.Update(host.State.Task(old.Id)! with { Desired = TaskState.Shutdown }),
            Change.Update(next with { Restart = new RestartRecord { Replaces = old.Id } }));
        Assert.That(await ProblemAsync(old), Is.EqualTo("secret db: version 2"));
        Assert.That(await ProblemAsync(next), Is.Null);

        async Task<string?> ProblemAsync(ServiceTask task) =>
            (string?)(await host.GetAsync($"/tasks/{task.Id}")).Json["Status"]!["Err"];
    }

    [Test]
    public async Task A_service_that_changes_at_the_same_moment_follows_too()
    {
        var first = await CreateAsync("secrets", "one");
        var web = await ServiceAsync("web", first, follows: true);
        host.Proposer.Meanwhile = () => Transaction.Of([.. UserWrites.Update(
            host.State, web, web.Spec with { Labels = StringMap.Empty.Add("a", "b") }, web.Meta.UpdatedAt)]);
        var second = await AddAsync("secrets", "two", 201);
        web = host.State.ServiceNamed("web")!;
        Assert.That((SecretOf(web), web.Spec.Labels["a"], web.Revision), Is.EqualTo((second, "b", 3)));
    }

    /// <summary>Docker clients send back the whole spec, without the fields that they do not know.</summary>
    [Test]
    public async Task A_pin_outlives_changes_by_docker_clients()
    {
        var first = await CreateAsync("secrets", "one");
        await ServiceAsync("stays", first, follows: false);
        var shown = (await host.GetAsync("/services/stays")).Json;
        var secret = shown["Spec"]!["TaskTemplate"]!["ContainerSpec"]!["Secrets"]![0]!.AsObject();
        Assert.That((bool)secret["Follow"]!, Is.False);
        Assert.That(await PlannedAsync(), Is.Zero);
        secret.Remove("Follow");
        Assert.That(await PlannedAsync(), Is.Zero);
        secret["Follow"] = true;
        Assert.That(await PlannedAsync(), Is.EqualTo(1));

        async Task<int> PlannedAsync()
        {
            var answer = await host.PostAsync("/swarmnet/v1/services/stays/changes", shown["Spec"]!.ToJsonString());
            Assert.That(answer.Status, Is.EqualTo(200), answer.Body);
            return answer.Json["Changes"]!.AsArray().Count;
        }
    }

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static string SecretOf(Service service) => service.Spec.Template.Container.Secrets.Single().Id.Value;

    private async Task<string> CreateAsync(string kinds, string data, string more = "")
    {
        var answer = await host.PostAsync($"/{kinds}/create", $$"""{"Name":"db","Data":"{{Base64(data)}}"{{more}}}""");
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        return (string)answer.Json["ID"]!;
    }

    private async Task<string> AddAsync(string kinds, string data, int status, string more = "")
    {
        var answer = await host.PostAsync($"/{kinds}/db/versions", $$"""{"Data":"{{Base64(data)}}"{{more}}}""");
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        return (string)answer.Json["ID"]!;
    }

    private async Task<Service> ServiceAsync(string name, string secret, bool follows)
    {
        var follow = follows ? "" : ""","Follow":false""";
        var answer = await host.PostAsync("/services/create", $$$"""
            {"Name":"{{{name}}}","TaskTemplate":{"ContainerSpec":{"Image":"app:1",
             "Secrets":[{"File":{"Name":"db","UID":"0","GID":"0","Mode":292},"SecretID":"{{{secret}}}","SecretName":"db"{{{follow}}} }]} } }
            """);
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        return host.State.ServiceNamed(name)!;
    }

    private async Task RefusedAsync(string path, string body, int status, string message)
    {
        var answer = await host.PostAsync(path, body);
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        Assert.That(answer.Message, Does.StartWith(message));
    }
}
