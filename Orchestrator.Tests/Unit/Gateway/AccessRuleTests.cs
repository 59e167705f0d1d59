using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Gateway;

public sealed class AccessRuleTests
{
    [TestCase("old", null, "old", "old")]
    [TestCase("old", "new", "new", "old")]
    [TestCase(null, "new", "new", "new")]
    [TestCase(null, null, null, null)]
    public void A_removed_login_is_held_and_a_rollback_also_restores_a_changed_one(string? earlier, string? current, string? held, string? restored)
    {
        Assert.That(LoginAt(AccessRules.KeepRemoved(Site(current), Site(earlier)), ""), Is.EqualTo(held));
        Assert.That(LoginAt(AccessRules.Restore(Site(current), Site(earlier), []), ""), Is.EqualTo(restored));
    }

    [Test]
    public void The_login_of_one_path_is_held_only_there()
    {
        var earlier = RouteOverrides.WithItems(Site(null), [new("a.test", "/admin", GatewayOptions.BasicAuth, "admins")]);
        var held = AccessRules.KeepRemoved(Site(null), earlier);
        Assert.That((LoginAt(held, "/admin"), LoginAt(held, "")), Is.EqualTo(("admins", (string?)null)));
    }

    private static ServiceSpec Site(string? login)
    {
        var labels = StringMap.Empty.Add(GatewayOptions.Domains.Label, "a.test");
        return new()
        {
            Name = "web", Template = new() { Container = new() { Image = "web" } },
            Labels = login is null ? labels : labels.Add(GatewayOptions.BasicAuth.Label, login),
        };
    }

    private static string? LoginAt(ServiceSpec spec, string path) =>
        RouteOverrides.LabelsAt(spec, "a.test", path).GetValueOrDefault(GatewayOptions.BasicAuth.Label);
}
