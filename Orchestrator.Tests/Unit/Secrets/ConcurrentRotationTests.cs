using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Secrets;

/// <summary>A service gains a reference to a file while that file is rotated.</summary>
[TestFixture("secret", "Secret")]
[TestFixture("config", "Config")]
public sealed class ConcurrentRotationTests(string kind, string field)
{
    private const string Owner = "\"Labels\":{\"com.docker.stack.namespace\":\"shop\"}";

    private ApiHost _host = null!;
    private FileId _first;

    private Service Web => _host.State.ServiceNamed("web")!;

    private ulong UsedVersion => ServiceFiles.Of(_host.State, Web.Spec).Single().Number;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await _host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        var created = Expect(201, await _host.PostAsync($"/{kind}s/create", $$"""{"Name":"key","Data":"eA==",{{Owner}} }"""));
        _first = new FileId((string)created.Json["ID"]!);
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("", 2)]
    [TestCase(""","Follow":false""", 1)]
    public async Task An_ID_from_before_the_rotation_means_the_current_version_unless_it_is_pinned(
        string pin, int version)
    {
        await RotateAsync();
        Expect(201, await _host.PostAsync("/services/create", Spec(pin)));
        Assert.That(UsedVersion, Is.EqualTo(version));
    }

    [Test]
    public async Task An_update_that_adds_the_reference_gets_the_current_version()
    {
        await _host.CreateServiceAsync("web");
        await RotateAsync();
        await UpdateAsync();
        Assert.That(UsedVersion, Is.EqualTo(2));
    }

    [Test]
    public async Task An_update_with_an_outdated_ID_does_not_undo_the_rotation()
    {
        Expect(201, await _host.PostAsync("/services/create", Spec()));
        await RotateAsync();
        await UpdateAsync();
        Assert.That(UsedVersion, Is.EqualTo(2));
    }

    [Test]
    public async Task A_service_that_was_rolled_back_keeps_the_older_version_in_an_update()
    {
        Expect(201, await _host.PostAsync("/services/create", Spec()));
        await RotateAsync();
        await UpdateAsync("&rollback=previous");
        await UpdateAsync();
        Assert.That(UsedVersion, Is.EqualTo(1));
    }

    [Test]
    public async Task A_creation_that_the_rotation_overtakes_gets_the_new_version([Values] bool isDeployment)
    {
        var first = FileVersions.Find(_host.State, _first)!;
        _host.Proposer.Meanwhile = () => new()
        {
            Changes = FileVersions.RotationChanges(_host.State, first, first with { Id = new("second") }, default),
        };
        if (isDeployment)
            await DeployAsync($$"""{"Services":[{"Spec":{{Spec()}} }]}""");
        else
            Expect(201, await _host.PostAsync("/services/create", Spec()));
        Assert.That(UsedVersion, Is.EqualTo(2));
    }

    [Test]
    public async Task A_rotation_that_the_creation_overtakes_updates_the_new_service([Values] bool isDeployment)
    {
        Expect(201, await _host.PostAsync("/services/create", Spec().Replace("web", "model", StringComparison.Ordinal)));
        var model = _host.State.ServiceNamed("model")!;
        var web = new Service { Id = new("webid"), Meta = ApiHost.Now(), Spec = model.Spec with { Name = "web" } };
        _host.Proposer.Meanwhile = () => new() { Changes = Revisions.First(_host.State, web) };
        if (isDeployment)
            await DeployAsync($$"""{"{{field}}s":[{"Name":"key","Spec":{"Name":"key","Data":"eQ==",{{Owner}} } }]}""");
        else
            await RotateAsync();
        Assert.That(UsedVersion, Is.EqualTo(2));
    }

    [Test]
    public async Task A_service_that_the_rotation_skips_does_not_block_it([Values] bool isPinned)
    {
        Expect(201, await _host.PostAsync("/services/create", Spec(isPinned ? ""","Follow":false""" : "")));
        await RotateAsync(isPinned ? "" : "?deferred=web");
        Assert.That(UsedVersion, Is.EqualTo(1));
    }

    private string Spec(string pin = "") => $$"""
        {"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app:1",
         "{{field}}s":[{"{{field}}ID":"{{_first}}","{{field}}Name":"key","File":{"Name":"key"}{{pin}} }] } } }
        """;

    private async Task RotateAsync(string query = "") =>
        Expect(201, await _host.PostAsync($"/{kind}s/key/versions{query}", """{"Data":"eQ=="}"""));

    private async Task UpdateAsync(string query = "") =>
        Expect(200, await _host.PostAsync($"/services/web/update?version={Web.Meta.Version}{query}", Spec()));

    private async Task DeployAsync(string objects) => Expect(200, await _host.PostAsync(
        "/swarmnet/v1/stacks/shop/deploy", $$"""{"ResolveImages":"never","Namespaces":[{{objects}}]}"""));
}
