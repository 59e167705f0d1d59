using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Audit;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Audit;

public sealed class AuditTests
{
    private TemporaryAuditLog _audit = null!;
    private ApiHost _host = null!;

    private string Folder => _audit.Folder;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _audit = new(_host);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        _audit.Dispose();
    }

    [Test]
    public async Task Writes_denials_and_reads_of_keys_are_recorded_without_secrets()
    {
        const string Canary = "Y2FuYXJ5";
        var user = await _host.CreateUserAsync("dev", "deployer");
        var id = Expect(201, await user.PostAsync("/v1.50/secrets/create", $$"""{"Name":"password","Data":"{{Canary}}"}""")).Json["ID"];
        Expect(200, await user.GetAsync("/secrets"));
        Expect(400, await user.PostAsync($"/services/create?x={Canary}", $$"""{"Name":"{{Canary}}!"}"""));
        Expect(204, await user.SendAsync("DELETE", $"/secrets/{id}"));
        Expect(403, await user.GetAsync("/swarm"));
        Expect(200, await _host.GetAsync("/swarm"));
        Expect(401, await new TestUser(_host, $"swarmnet_{Canary}").SendAsync("DELETE", $"/hooks/{Canary}"));

        Assert.That(await SearchAsync(_host.GetAsync, "", "User", "From", "Namespace", "Action", "Target", "Result"), Is.EqualTo(
        [
            "local administrator|127.0.0.1||create user|dev +deployer:default|ok",
            "dev|127.0.0.1|default|create secret|password|ok",
            "dev|127.0.0.1|default|create service||failed",
            "dev|127.0.0.1|default|delete secret|password|ok",
            "dev|127.0.0.1||read join-token||denied",
            "local administrator|127.0.0.1||read join-token||ok",
            "anonymous|127.0.0.1||delete event-webhook||denied",
        ]));
        Assert.That(string.Concat(Directory.GetFiles(Folder).Select(File.ReadAllText)),
            Does.Contain("create secret").And.Not.Contain(Canary).And.Not.Contain(user.Token));
        Assert.That(await SearchAsync(_host.GetAsync, "?user=DEV&search=secret&limit=1", "Action"), Is.EqualTo(["delete secret"]));
        Assert.That(await SearchAsync(_host.GetAsync, "?result=denied", "User"), Is.EqualTo(["dev", "anonymous"]));
        Assert.That(await SearchAsync(_host.GetAsync, "?until=1", "User"), Is.Empty);
    }

    [TestCase("remove", "delete service|web,delete service|db")]
    [TestCase("delete%20web", "delete service|web")]
    [TestCase("service%20RM%20db", "delete service|db")]
    public async Task A_search_needs_each_word_and_knows_the_names_of_a_removal(string search, string found)
    {
        foreach (var name in (string[])["web", "db"])
        {
            await _host.CreateServiceAsync(name);
            Expect(200, await _host.SendAsync("DELETE", $"/services/{name}"));
        }
        Assert.That(await SearchAsync(_host.GetAsync, $"?search={search}", "Action", "Target"), Is.EqualTo(found.Split(',')));
    }

    [Test]
    public async Task The_operator_of_a_namespace_reads_only_its_entries()
    {
        await _host.CreateNamespaceAsync("blue");
        var user = await _host.CreateUserAsync("lead", "operator:blue");
        await _host.PostAsync("/configs/create", """{"Name":"theirs","Data":"eA=="}""");
        await _host.PostAsync("/ns/blue/configs/create", """{"Name":"ours","Data":"eA=="}""");
        Expect(403, await (await _host.CreateUserAsync("stranger", "deployer")).SendAsync("DELETE", "/ns/blue/configs/private"));
        Assert.That(await SearchAsync(user.GetAsync, "", "Target"), Is.EqualTo(["ours"]));
        Expect(403, await user.GetAsync("/ns/default/swarmnet/v1/audit"));
    }

    [Test]
    public async Task Changes_to_roles_quotas_and_registries_are_spelled_out()
    {
        await _host.CreateUserAsync("dev", "viewer");
        await _host.PostAsync("/swarmnet/v1/users/dev/update", """{"AddRoles":["admin"],"RemoveRoles":["viewer"]}""");
        await _host.CreateRoleAsync("mounts", "use:host-mount");
        await _host.CreateNamespaceAsync("blue", """{"Tasks":5}""");
        await _host.PostAsync("/swarmnet/v1/access/update", """{"AllowedRegistries":["ghcr.io"]}""");
        Assert.That(await SearchAsync(_host.GetAsync, "?limit=4", "Target"),
            Is.EqualTo(["dev +admin:* -viewer:default", "mounts +use:host-mount", "blue +tasks=5", "+ghcr.io"]));
    }

    [Test]
    public async Task A_path_cannot_forge_lines_or_control_the_terminal()
    {
        await _host.SendAsync("DELETE", "/services/a%0Ab%1B%5B2J");
        Assert.That(await SearchAsync(_host.GetAsync, "", "Target", "Request"), Is.EqualTo(["a?b?[2J|DELETE /services/a?b?[2J"]));
    }

    [Test]
    public async Task Old_files_are_deleted_but_denials_never_push_out_changes()
    {
        _audit.Log.Append(Entry(0, AuditEntry.Ok));
        for (var i = 1; i <= 300; i++)
        {
            _audit.Log.Append(Entry(i, AuditEntry.Denied));
            await _audit.Log.SearchAsync(new() { Limit = 1 }, default);
        }
        var kept = (await _audit.Log.SearchAsync(new() { Limit = 1000 }, default)).Select(entry => entry.Status).ToArray();
        Assert.That(kept, Has.Length.InRange(50, 200));
        Assert.That(kept, Is.EqualTo(Enumerable.Range(302 - kept.Length, kept.Length - 1).Prepend(0)));
    }

    [Test]
    public async Task A_line_that_a_crash_cut_off_costs_no_other_entry()
    {
        _audit.Log.Append(Entry(1, AuditEntry.Ok));
        await _audit.Log.SearchAsync(new(), default);
        await File.AppendAllTextAsync(Directory.GetFiles(Folder).Single(), "{}\nnull\n{\"Time\":\"20");
        using var restarted = new AuditLog(Folder, TimeProvider.System, NullLogger.Instance);
        restarted.Append(Entry(2, AuditEntry.Ok));
        Assert.That((await restarted.SearchAsync(new(), default)).Select(entry => entry.Status), Is.EqualTo([1, 2]));
    }

    [Test]
    public async Task Requests_succeed_while_the_log_cannot_be_written_and_the_gap_is_recorded_later()
    {
        await File.WriteAllTextAsync(Folder, "a file where the directory belongs");
        await _host.CreateServiceAsync("web");
        await _host.CreateServiceAsync("db");
        Assert.That(await _audit.Log.SearchAsync(new(), default), Is.Empty);
        File.Delete(Folder);
        Assert.That(await SearchAsync(_host.GetAsync, "", "Result", "Target"), Is.EqualTo(["dropped|2 entries"]));
    }

    private static AuditEntry Entry(int number, string result) =>
        new() { Time = DateTimeOffset.UnixEpoch.AddSeconds(number), Status = number, Result = result };

    private static async Task<string[]> SearchAsync(Func<string, Task<Answer>> get, string query, params string[] fields) =>
    [
        .. Expect(200, await get($"/swarmnet/v1/audit{query}")).Json["Entries"]!.AsArray()
            .Select(entry => string.Join('|', fields.Select(field => (string?)entry![field]))),
    ];
}
