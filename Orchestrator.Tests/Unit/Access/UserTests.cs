using System.Text.Json;
using FsCheck.Fluent;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

public sealed class UserTests
{
    private const string Users = "/swarmnet/v1/users";
    private const string Roles = "/swarmnet/v1/roles";

    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await _host.CreateNamespaceAsync("blue");
        await _host.CreateNamespaceAsync("green");
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("viewer", "viewer:default")]
    [TestCase("deployer", "deployer:default")]
    [TestCase("operator", "operator:*")]
    [TestCase("admin", "admin:*")]
    [TestCase("operator:blue", "operator:blue")]
    public async Task A_role_without_a_namespace_is_cluster_wide_only_for_operators_and_administrators(string role, string binding)
    {
        var user = await _host.CreateUserAsync("dev", role);
        Assert.That((string?)(await user.GetAsync("/swarmnet/v1/whoami")).Json["Roles"]![0], Is.EqualTo(binding));
    }

    [TestCase("dev", "admin:blue", "cannot be limited to a namespace")]
    [TestCase("dev", "deploy", "role deploy does not exist")]
    [TestCase("dev", "viewer:red", "namespace red does not exist")]
    [TestCase("dev", "viewer:", "not a valid role binding")]
    [TestCase("local administrator", "viewer", "a user's name has")]
    [TestCase("sso:dev", "viewer", "a user's name has")]
    [TestCase("Anonymous", "viewer", "reserved")]
    public async Task An_invalid_user_is_refused(string name, string role, string message)
    {
        Assert.That(Expect(400, await _host.PostAsync(Users, Request(name, role))).Message, Does.Contain(message));
        Assert.That(_host.State.All(StoredKinds.Users), Is.Empty);
    }

    [Test]
    public async Task The_state_holds_no_token_or_private_key_of_a_user()
    {
        var token = (await _host.CreateUserAsync("dev", "viewer")).Token;
        var key = (string)Expect(201, await _host.PostAsync($"{Users}/dev/credentials", "{}")).Json["Key"]!;
        var stored = System.Text.Encoding.Latin1.GetString(RecordSerializer.Serialize(SerializedState.Of(_host.State)));
        Assert.That(stored, Does.Contain(CredentialDigest.Of(token)).And.Not.Contain(token).And.Not.Contain(key.Split('\n')[2]));
    }

    [Test]
    public async Task A_credential_expires()
    {
        await _host.CreateUserAsync("dev", "viewer");
        var issued = (await _host.PostAsync($"{Users}/dev/credentials", """{"Kind":"token","Seconds":60}""")).Json;
        var (check, end) = (UserCredentials.CheckOf(CredentialDigest.Of((string)issued["Token"]!)), (DateTimeOffset)issued["ExpiresAt"]!);
        Assert.That(check(_host.State, end.AddSeconds(-1))?.Name, Is.EqualTo("dev"));
        Assert.That(check(_host.State, end.AddSeconds(1)), Is.Null);
    }

    [Test]
    public async Task A_new_user_with_the_same_name_does_not_revive_old_credentials()
    {
        var old = await _host.CreateUserAsync("dev", "viewer");
        Expect(204, await _host.SendAsync("DELETE", $"{Users}/dev"));
        await _host.CreateUserAsync("dev", "admin");
        Expect(401, await old.GetAsync("/services"));
    }

    [Test]
    public async Task The_namespace_comes_from_the_request_then_the_credential_then_the_first_role()
    {
        var first = await _host.CreateUserAsync("dev", "viewer:blue", "deployer:green");
        var issued = await _host.PostAsync($"{Users}/dev/credentials", """{"Kind":"token","Namespace":"green"}""");
        var second = new TestUser(_host, (string)issued.Json["Token"]!);
        Assert.That(await CanAsync(first, ""), Is.EqualTo(("blue", false)));
        Assert.That(await CanAsync(second, ""), Is.EqualTo(("green", true)));
        Assert.That(await CanAsync(second, "/ns/blue"), Is.EqualTo(("blue", false)));
        Assert.That(Expect(403, await first.GetAsync("/ns/default/v1.50/services")).Message,
            Is.EqualTo("dev lacks the permission \"read service\" in namespace default"));
        Expect(400, await first.GetAsync("/ns/*/services"));
        Expect(400, await _host.PostAsync($"{Users}/dev/credentials", """{"Namespace":"default"}"""));

        static async Task<(string?, bool)> CanAsync(TestUser user, string prefix)
        {
            var identity = (await user.GetAsync($"{prefix}/swarmnet/v1/whoami?verb=create&kind=service")).Json;
            return ((string?)identity["Namespace"], (bool)identity["Allowed"]!);
        }
    }

    [Test]
    public async Task A_user_sees_only_the_namespaces_of_the_users_roles_and_cannot_probe_for_others()
    {
        var user = await _host.CreateUserAsync("dev", "deployer:blue");
        Assert.That((await user.GetAsync("/swarmnet/v1/namespaces")).Json.AsArray().Select(one => (string?)one!["Name"]), Is.EqualTo(["blue"]));
        foreach (var path in new[] { "/services", "/swarmnet/v1/whoami", "/swarmnet/v1/namespaces", "/_ping" })
            Assert.That((await user.GetAsync($"/ns/green{path}")).Body.Replace("green", "red", StringComparison.Ordinal),
                Is.EqualTo((await user.GetAsync($"/ns/red{path}")).Body));
        Expect(403, await user.GetAsync("/swarmnet/v1/whoami?user=dev"));
    }

    [Test]
    public async Task Nobody_grants_borrows_or_removes_more_than_they_hold()
    {
        _host.Context.WebUi = new("http://localhost/", () => null);
        await _host.CreateRoleAsync("people", "*:user,role", "create:web-ui-token");
        await _host.CreateRoleAsync("mounts", "use:host-mount");
        await _host.CreateUserAsync("root", "admin");
        var lead = await _host.CreateUserAsync("lead", "people:*", "deployer:blue");
        Expect(201, await lead.PostAsync(Users, Request("dev", "viewer:blue")));
        var before = _host.State.Index;

        foreach (var role in new[] { "admin", "operator:blue", "viewer:green", "viewer:*", "mounts:blue" })
        {
            Expect(403, await lead.PostAsync(Users, Request("other", role)));
            Expect(403, await lead.PostAsync($"{Users}/lead/update", $$"""{"AddRoles":["{{role}}"]}"""));
        }
        Expect(403, await lead.PostAsync($"{Users}/root/credentials", "{}"));
        Expect(403, await lead.PostAsync($"{Users}/root/update", """{"RemoveRoles":["admin"]}"""));
        Expect(403, await lead.SendAsync("DELETE", $"{Users}/root/credentials/all"));
        Expect(403, await lead.SendAsync("DELETE", $"{Users}/root"));
        Expect(403, await lead.PostAsync($"{Roles}/people/update", """{"Allow":["read:join-token"]}"""));
        Expect(403, await lead.PostAsync($"{Roles}/people/update", """{"From":["deployer"]}"""));
        Expect(403, await lead.PostAsync(Roles, """{"Name":"all","From":["admin"]}"""));
        Expect(403, await lead.SendAsync("DELETE", $"{Roles}/mounts"));
        Expect(403, await lead.PostAsync("/swarmnet/v1/page/tokens", """{"LooksOnly":true}"""));
        Assert.That(_host.State.Index, Is.EqualTo(before));
    }

    [Test]
    public async Task An_operator_drains_a_node_but_cannot_promote_it()
    {
        await _host.ApplyAsync(Change.Create(ApiHost.SampleNode("worker1id", "worker1")));
        var user = await _host.CreateUserAsync("ops", "operator");
        string Path() => $"/nodes/worker1/update?version={_host.State.Nodes["worker1id"].Meta.Version}";
        Expect(200, await user.PostAsync(Path(), """{"Role":"worker","Availability":"drain"}"""));
        Assert.That(Expect(403, await user.PostAsync(Path(), """{"Role":"manager","Availability":"drain"}""")).Message, Does.Contain("update node-role"));
    }

    [Test]
    public async Task A_role_or_namespace_cannot_be_removed_while_a_user_refers_to_it()
    {
        await _host.CreateRoleAsync("logs", "read:log");
        await _host.CreateUserAsync("dev", "logs:blue");
        string[] paths = [$"{Roles}/logs", "/swarmnet/v1/namespaces/blue"];
        foreach (var path in paths)
            Assert.That(Expect(409, await _host.SendAsync("DELETE", path)).Message, Does.Contain("in use by user dev"));
        Expect(200, await _host.PostAsync($"{Users}/dev/update", """{"RemoveRoles":["logs:blue"]}"""));
        foreach (var path in paths)
            Expect(204, await _host.SendAsync("DELETE", path));
    }

    [Test]
    public async Task A_role_that_is_removed_while_it_is_being_granted_is_not_granted()
    {
        await _host.CreateRoleAsync("logs", "read:log");
        await _host.CreateUserAsync("dev", "viewer");
        _host.Proposer.Meanwhile = () => Transaction.Of(Change.Delete(_host.State.All(StoredKinds.Roles)["logs"]));
        Expect(400, await _host.PostAsync($"{Users}/dev/update", """{"AddRoles":["logs"]}"""));
    }

    [Test]
    public async Task Revisions_name_their_author_once_the_cluster_has_users()
    {
        var alone = await _host.CreateServiceAsync("web");
        var user = await _host.CreateUserAsync("dev", "deployer");
        Expect(200, await user.PostAsync($"/services/web/update?version={alone.Meta.Version}",
            """{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app:2"}}}"""));
        Assert.That(_host.State.RevisionsOf(alone.Id).Select(revision => revision.Author), Is.EqualTo(["", "dev"]));
    }

    [Test]
    public void Each_built_in_role_includes_the_previous_one_and_only_admin_has_host_access()
    {
        var roles = BuiltInRoles.Names.Select(name => BuiltInRoles.Find(name)!.Permissions.ToArray()).ToArray();
        for (var i = 1; i < roles.Length; i++)
            Assert.That(roles[i], Is.SupersetOf(roles[i - 1]));
        Assert.That(roles[0].Select(one => one.Verb), Is.All.EqualTo(Verb.Read));
        Assert.That(roles[2].Where(one => one.Verb == Verb.Use || one.Kind.StartsWith("engine", StringComparison.Ordinal)
            || one.Kind.StartsWith("container", StringComparison.Ordinal) || one.Kind is "join-token" or "backup" or "encryption-key"), Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public void Any_text_is_a_rule_or_binding_or_a_client_error()
    {
        var texts = Gen.Elements("read", "use", "*", ":", ",", " ", "service", "device", "admin", "blue", "-", "\0", "é")
            .ListOf().Select(words => string.Concat(words.Take(6)));
        Prop.ForAll(texts.ToArbitrary(), text =>
            Accepts(() => PermissionRules.Parse(text).All(PermissionCatalog.All.Contains))
            && Accepts(() => RoleBindings.Parse([text], Namespaces.Default) is [var binding]
                && RoleBindings.Parse([binding.ToString()], "other")[0] == binding)).CheckSeeded();

        static bool Accepts(Func<bool> parse)
        {
            try
            {
                return parse();
            }
            catch (ApiException e)
            {
                return e.Status == 400;
            }
        }
    }

    private static string Request(string name, params string[] roles) => JsonSerializer.Serialize(new { Name = name, Roles = roles });
}
