using Orchestrator.Control.Store;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Tests.Unit.Secrets;

/// <summary>Secrets and configs over the API. <c>aGVsbG8=</c> is "hello".</summary>
public sealed class SecretEndpointTests
{
    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync() => host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [TestCase("secrets", "")]
    [TestCase("configs", ""","Data":"aGVsbG8=" """)]
    public async Task Create_inspect_and_remove_work_and_only_configs_expose_data(string kinds, string data)
    {
        var id = await CreateAsync(kinds, "db.password", ""","Labels":{"env":"dev"},"Templating":{"Name":"golang"}""");
        foreach (var name in (string[])["db.password", "DB.password", id, id[..12]])
        {
            var shown = (await host.GetAsync($"/v1.50/{kinds}/{name}")).Json;
            Assert.That(shown["Spec"]!.ToJsonString(), Is.EqualTo(
                $$$"""{"Name":"db.password","Labels":{"env":"dev"}{{{data.Trim()}}},"Templating":{"Name":"golang"}}"""));
            Assert.That((string)shown["ID"]!, Is.EqualTo(id));
        }
        var listed = await host.GetAsync($"/{kinds}");
        Assert.That(listed.Body.Contains("aGVsbG8", StringComparison.Ordinal), Is.EqualTo(kinds == "configs"));
        Assert.That((await host.SendAsync("DELETE", $"/v1.50/{kinds}/db.password")).Status, Is.EqualTo(204));
        var gone = await host.GetAsync($"/v1.50/{kinds}/db.password");
        Assert.That((gone.Status, gone.Message), Is.EqualTo((404, $"{kinds[..^1]} db.password not found")));
    }

    [TestCase("", "api db web")]
    [TestCase("""{"name":{"d":true}}""", "db")]
    [TestCase("""{"name":["d","we"]}""", "db web")]
    [TestCase("""{"names":["d"]}""", "")]
    [TestCase("""{"names":["db"]}""", "db")]
    [TestCase("""{"label":["team"]}""", "db web")]
    [TestCase("""{"label":["team=a"],"name":["w"]}""", "")]
    [TestCase("""{"id":["nothing"],"name":["w"]}""", "web")]
    public async Task The_secret_list_supports_filters(string filters, string names)
    {
        await CreateAsync("secrets", "db", ""","Labels":{"team":"a"}""");
        await CreateAsync("secrets", "web", ""","Labels":{"team":"b"}""");
        await CreateAsync("secrets", "api");
        var found = (await host.GetAsync($"/secrets?filters={Uri.EscapeDataString(filters)}")).Json.AsArray();
        Assert.That(string.Join(' ', found.Select(one => (string)one!["Spec"]!["Name"]!).Order()), Is.EqualTo(names));
    }

    [TestCase(""" "Name":"a b" """, 400, "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed")]
    [TestCase(""" "Name":"a." """, 400, "invalid name")]
    [TestCase(""" "Name":"a","Data":"" """, 400, "secret data must be larger than 0 and less than 512000 bytes")]
    [TestCase(""" "Name":"a","Data":"no base64!" """, 400, "invalid JSON: Data has a value of the wrong type")]
    [TestCase(""" "Name":"a","Driver":{"Name":"vault"} """, 400, "Data: a secret with a driver gets its value from the plugin")]
    [TestCase(""" "Name":"a","Templating":{"Name":"jinja"} """, 400, "Templating: unknown driver 'jinja', expected golang")]
    [TestCase(""" "Name":"Taken" """, 409, "secret Taken already exists")]
    [TestCase(""" "Name":"a","Labels":{"":"x"} """, 400, "Labels: a label has no name")]
    public async Task What_makes_no_sense_is_refused(string members, int status, string message)
    {
        await CreateAsync("secrets", "taken");
        var data = members.Contains("Data", StringComparison.Ordinal) ? "" : ""","Data":"aGVsbG8=" """;
        var answer = await host.PostAsync("/secrets/create", $"{{{members}{data}}}");
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        Assert.That(answer.Message, Does.StartWith(message).And.Not.Contain("no base64"));
    }

    [TestCase("secrets", 511_999, 201)]
    [TestCase("secrets", 512_000, 400)]
    [TestCase("configs", 1_023_999, 201)]
    [TestCase("configs", 1_024_000, 400)]
    public async Task A_config_may_be_larger_than_a_secret(string kinds, int bytes, int status)
    {
        var answer = await host.PostAsync(
            $"/{kinds}/create", $$"""{"Name":"big","Data":"{{Convert.ToBase64String(new byte[bytes])}}"}""");
        Assert.That(answer.Status, Is.EqualTo(status));
    }

    [Test]
    public async Task Only_labels_change()
    {
        await CreateAsync("secrets", "db");
        var version = host.State.SecretNamed("db")!.Meta.Version;
        Assert.That((await UpdateAsync(version, ""","Data":"aGVsbG8=" """)).Status, Is.EqualTo(200), "the same data again is no change");
        Assert.That(host.State.SecretNamed("db")!.Meta.Version, Is.EqualTo(version));
        var refused = await UpdateAsync(version, ""","Data":"b3RoZXI=" """);
        Assert.That((refused.Status, refused.Message), Is.EqualTo((400, "only updates to Labels are allowed")));
        Assert.That((await UpdateAsync(version, ""","Labels":{"env":"prod"}""")).Status, Is.EqualTo(200));
        Assert.That(host.State.SecretNamed("db")!.Labels["env"], Is.EqualTo("prod"));
        var late = await UpdateAsync(version, ""","Labels":{"env":"dev"}""");
        Assert.That((late.Status, late.Message), Is.EqualTo((500, "update out of sequence")));
    }

    [Test]
    public async Task Removing_a_config_in_use_is_rejected_and_names_the_services()
    {
        var id = await CreateAsync("configs", "web_conf");
        var reference = new FileReference { Id = new FileId(id), Name = "web_conf", Target = "/web.conf" };
        foreach (var name in (string[])["b", "a"])
        {
            var service = await host.CreateServiceAsync(name);
            var container = service.Spec.Template.Container with { Configs = [reference] };
            await host.ApplyAsync(Change.Update(service with
            {
                Spec = service.Spec with { Template = service.Spec.Template with { Container = container } },
            }));
        }
        await RefusedAsync("config 'web_conf' is in use by the following services: a, b");
        await host.SendAsync("DELETE", "/services/b");
        await RefusedAsync("config 'web_conf' is in use by the following service: a");
        await host.SendAsync("DELETE", "/services/a");
        Assert.That((await host.SendAsync("DELETE", "/configs/web_conf")).Status, Is.EqualTo(204));

        async Task RefusedAsync(string message)
        {
            var answer = await host.SendAsync("DELETE", "/configs/web_conf");
            Assert.That((answer.Status, answer.Message), Is.EqualTo((400, message)));
        }
    }

    [Test]
    public async Task List_shows_the_newest_version_and_remove_deletes_all_versions()
    {
        var first = await CreateAsync("secrets", "db");
        await host.ApplyAsync(
            Change.Update(host.State.Secrets[first] with { IsReplaced = true }),
            Change.Create(new Secret { Id = new FileId("second"), Name = "db", Number = 2 }));
        Assert.That((string)(await host.GetAsync("/secrets")).Json.AsArray().Single()!["ID"]!, Is.EqualTo("second"));
        Assert.That((await host.GetAsync($"/secrets/{first}")).Status, Is.EqualTo(200));
        Assert.That((await host.SendAsync("DELETE", "/secrets/db")).Status, Is.EqualTo(204));
        Assert.That(host.State.Secrets, Is.Empty);
    }

    [TestCase("", "db", "x", "0", "malformed secret reference: both ID and name are required")]
    [TestCase("1", "", "x", "0", "malformed secret reference: both ID and name are required")]
    [TestCase("1", "db", "", "0", "malformed secret reference, no target provided: db needs a File.Name")]
    [TestCase("1", "db", "x", "ann", "secret db: File.UID and File.GID must be numbers, not 'ann' and ''")]
    [TestCase("1", "db", "taken", "0", "secret references 'first' and 'db' have a conflicting target: 'taken'")]
    [TestCase("1", "db", "/", "0", "secret db: File.Name '/' is a directory: specify a file")]
    [TestCase("1", "db", "a/..//taken", "0", "secret db: File.Name 'a/..//taken' would be the same file on the nodes as 'taken' of first: choose another name")]
    [TestCase("1", "db", "taken/a/b", "0", "secret db: File.Name 'taken/a/b' is inside 'taken', which is the target file of first")]
    public void An_invalid_secret_reference_is_rejected(string id, string name, string target, string user, string message)
    {
        ImmutableArray<FileReference> references =
        [
            new() { Id = new FileId("0"), Name = "first", Target = "taken" },
            new() { Id = new FileId(id), Name = name, Target = target, User = user },
        ];
        Assert.That(() => FileReferenceValidator.Check(new ContainerSpec { Image = "web", Secrets = references }),
            Throws.TypeOf<ApiException>().With.Message.EqualTo(message));
    }

    private async Task<string> CreateAsync(string kinds, string name, string more = "")
    {
        var answer = await host.PostAsync($"/v1.50/{kinds}/create", $$"""{"Name":"{{name}}","Data":"aGVsbG8="{{more}}}""");
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        return (string)answer.Json["ID"]!;
    }

    private Task<Answer> UpdateAsync(ulong version, string more) =>
        host.PostAsync($"/secrets/db/update?version={version}", $$"""{"Name":"db"{{more}}}""");
}
