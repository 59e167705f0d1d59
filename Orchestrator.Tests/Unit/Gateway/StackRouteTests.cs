using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Unit.Certificates;
using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>A deployment that cannot finish changes nothing.</summary>
internal sealed class StackRouteTests : RouteFixture
{
    private const string Deploy = "deploy -d --resolve-image never shop";

    [TestCase("80:8080")]
    [TestCase("{ published: 443, target: 443, mode: host }")]
    public Task A_domain_and_a_published_web_port_are_refused(string port) => RefuseAsync(
        Stack(Site("a.test"), $"ports: [{port}]"), "in use by the gateway, because service shop_s0 has a domain");

    [Test]
    public async Task A_web_port_can_make_way_for_a_domain_but_a_port_cannot_swap_with_one()
    {
        await DeployAsync(Stack("ports: []", "ports: ['80:80']"));
        await DeployAsync(Stack(Site("a.test"), "ports: ['8080:80']"));
        await RefuseAsync(Stack("ports: ['8080:80']", Site("a.test")), "already in use");
    }

    [Test]
    public async Task Only_one_service_of_a_host_can_change_its_TLS_mode()
    {
        await DeployAsync(Stack(Site("a.test"), Site("a.test/x"), Site("a.test/y")));
        await RefuseAsync(Stack(Site("b.test"), Site("a.test/x", "tls: internal"), Site("a.test/y", "tls: internal")),
            "host a.test is shared with service shop_s2");
        await DeployAsync(Stack(Site("a.test", "tls: internal"), Site("b.test"), Site("c.test")));
        await DeployAsync(Stack(Site("a.test", "tls: internal"), Site("a.test/x", "tls: internal"), Site("c.test")));
    }

    [Test]
    public async Task A_chain_of_moves_is_applied_and_a_cycle_is_refused()
    {
        await DeployAsync(Stack(Site("a.test"), Site("b.test"), Site("c.test")));
        await DeployAsync(Stack(Site("b.test"), Site("c.test"), Site("d.test")));
        await RefuseAsync(Stack(Site("c.test"), Site("b.test"), Site("e.test")), "route c.test is already in use");
    }

    [Test]
    public async Task A_domain_changes_together_with_its_certificate_under_a_new_secret_name()
    {
        await DeployAsync(Secured("a.test", "pem", "a.test"));
        await DeployAsync(Secured("b.test", "pem", "a.test", "b.test"));
        await RefuseAsync(Secured("c.test", "pem", "c.test"), "give the secret a new name");
        await DeployAsync(Secured("c.test", "pem2", "c.test"));
        Assert.That((LabelOf("shop_s0", "domain"), LabelOf("shop_s0", "domain.certificate")), Is.EqualTo(("c.test", "shop_pem2")));

        StackFolder Secured(string domain, string secret, params string[] names)
        {
            var folder = Stack(Site(domain, $"certificate: {secret}"));
            folder.Files["compose.yaml"] += $"secrets:\n  {secret}: {{ file: pem }}\n";
            folder.Files["pem"] = TestAuthority.Bundle(names);
            return folder;
        }
    }

    [Test]
    public Task An_unset_variable_does_not_open_a_site() => RefuseAsync(
        Stack(Site("a.test", "basic-auth: '${USERS}'")), "expected the name of a secret", exitCode: null);

    private static string Site(string domain, string option = "port: '80'") =>
        $"deploy: {{ labels: {{ swarmnet.domain: {domain}, swarmnet.domain.{option} }} }}";

    private static async Task DeployAsync(StackFolder folder)
    {
        var outcome = await folder.RunAsync(Deploy);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    private StackFolder Stack(params string[] services) => new(
        Address, "services:\n" + string.Concat(services.Select((keys, at) => $"  s{at}: {{ image: app, {keys} }}\n")));

    private static async Task RefuseAsync(StackFolder folder, string message, int? exitCode = ExitCode.Conflict)
    {
        var outcome = await folder.RunAsync(Deploy);
        Assert.That(outcome.Error, Does.Contain(message).And.Contain("nothing was sent"));
        Assert.That(outcome.ExitCode, exitCode is null ? Is.Not.Zero : Is.EqualTo(exitCode));
        Assert.That(outcome.Out, Is.Empty);
    }
}
