using System.Net;
using System.Text.RegularExpressions;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>A role that may neither plan nor update services still deploys the objects that it may write.</summary>
public sealed class NarrowRoleTests
{
    private const string Route = "/swarmnet/v1/deployments/plan";
    private const string Stack = "/swarmnet/v1/stacks/shop";
    private const string Secret = "{ apiVersion: v1, kind: Secret, metadata: { name: db }, stringData: { password: a } }";

    private readonly List<string> _writes = [];
    private DeploymentRig _rig = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _writes.Clear();
        _rig = await DeploymentRig.StartAsync();
    }

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task A_role_that_only_writes_secrets_applies_them_in_one_request()
    {
        await SignInAsync("create:secret", "create:config");
        await _rig.OkAsync(Apply, Secret);
        Assert.That(_writes, Is.EqualTo((string[])["POST /swarmnet/v1/stacks/applied/deploy 200"]));
        Assert.That(_rig.Host.State.Secrets, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_role_that_only_removes_services_has_its_removals_validated()
    {
        await _rig.OkAsync(Deploy, Compose("web:"));
        await SignInAsync("delete:service", "delete:network");
        await _rig.OkAsync("stack rm -d shop");
        Assert.That(_writes[0], Is.EqualTo($"POST {Route} 200"));
        Assert.That(_rig.Host.State.Services, Is.Empty);
    }

    [Test]
    public async Task A_role_that_only_creates_services_deploys_a_new_stack()
    {
        await SignInAsync("plan:service", "create:service", "create:network");
        await _rig.OkAsync(Deploy, Compose("web:"));
        Assert.That(_writes, Is.EqualTo((string[])[$"POST {Stack}/deploy 200"]));
        Assert.That(_rig.Host.State.Services, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_denied_deployment_is_an_error()
    {
        _rig.Intercept = (request, send) => request.RequestUri!.AbsolutePath.EndsWith("/deploy", StringComparison.Ordinal)
            ? Json(HttpStatusCode.Forbidden, """{"message":"denied by a proxy"}""")
            : send();
        var before = _rig.Host.State;
        var outcome = await _rig.RunAsync(Deploy, Compose("web:"));
        Assert.That(outcome.Error, Does.Contain("denied by a proxy"));
        Assert.That(_rig.Host.State, Is.SameAs(before));
    }

    [Test]
    public async Task A_role_without_any_permission_of_a_write_is_denied([Values(Route, $"{Stack}/plan", $"{Stack}/deploy")] string path)
    {
        var viewer = await _rig.Host.CreateUserAsync("ann", "viewer:blue");
        Expect(403, await viewer.PostAsync(path, """{"Stack":"shop"}"""));
    }

    private static HttpResponseMessage Json(HttpStatusCode status, string body) => new(status) { Content = new StringContent(body) };

    private async Task SignInAsync(params string[] permissions)
    {
        await _rig.Host.CreateRoleAsync("narrow", permissions);
        _rig.User = await _rig.Host.CreateUserAsync("ann", "viewer:blue", "narrow:blue");
        _rig.Intercept = (request, send) =>
        {
            var response = send();
            if (request.Method != HttpMethod.Get)
                _writes.Add($"{request.Method} {Regex.Replace(request.RequestUri!.AbsolutePath, @"^/ns/blue(/v1\.\d+)?", "")} {(int)response.StatusCode}");
            return response;
        };
    }
}
