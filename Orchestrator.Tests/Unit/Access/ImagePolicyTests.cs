using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

public sealed class ImagePolicyTests
{
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("ghcr.io/team", "ghcr.io/team/app:1", 201)]
    [TestCase("ghcr.io/team/", "ghcr.io/team:1", 201)]
    [TestCase("ghcr.io/team", "ghcr.io/team-other/app", 403)]
    [TestCase("ghcr.io", "ghcr.io.example.com/app", 403)]
    [TestCase("ghcr.io", "ghcr.io:5000/app", 403)]
    [TestCase("ghcr.io", "example.com/ghcr.io/app", 403)]
    [TestCase("localhost:5000", "localhost:5000/app", 201)]
    [TestCase("docker.io/library", "nginx", 201)]
    [TestCase("index.docker.io", "user/app", 201)]
    [TestCase("docker.io/library", "user/app", 403)]
    [TestCase("docker.io", "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", 403)]
    [TestCase("docker.io", "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", 403)]
    [TestCase("docker.io", "3f57d9401f8d", 403), TestCase("docker.io", "sha256:3f57d9", 403), TestCase("docker.io", "cafe:1", 201)]
    [Category("Slow")]
    public async Task An_entry_matches_whole_parts_of_the_name(string entry, string image, int status)
    {
        Expect(200, await AllowAsync(entry));
        Expect(status, await _host.PostAsync("/services/create", Spec(image)));
    }

    [TestCase("nginx"), TestCase("https://ghcr.io"), TestCase("ghcr.io/team:1"), TestCase("*.example.com"), TestCase("")]
    public async Task An_entry_that_names_no_registry_is_refused(string entry) => Expect(400, await AllowAsync(entry));

    [Test]
    public async Task An_existing_service_can_be_changed_while_it_keeps_its_image()
    {
        await _host.CreateServiceAsync("web");
        Expect(200, await AllowAsync("ghcr.io"));
        Expect(200, await UpdateAsync("app:1"));
        Assert.That(Expect(403, await UpdateAsync("app:2")).Message,
            Is.EqualTo("image app:2 is not from an allowed registry: this cluster allows ghcr.io"));

        Task<Answer> UpdateAsync(string image) =>
            _host.PostAsync($"/services/web/update?version={_host.State.ServiceNamed("web")!.Meta.Version}", Spec(image));
    }

    private static string Spec(string image) =>
        $$"""{"Name":"web","Mode":{"Replicated":{"Replicas":2} },"TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} } }""";

    private Task<Answer> AllowAsync(string entry) =>
        _host.PostAsync("/swarmnet/v1/access/update", $$"""{"AllowedRegistries":["{{entry}}"]}""");
}
