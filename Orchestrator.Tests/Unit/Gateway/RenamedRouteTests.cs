using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>An update replaces the tasks, changes the domains and drops all access rules. The union of all
/// revisions is what a proxy of the previous release enforces.</summary>
public sealed class RenamedRouteTests
{
    private const string Login = "old.test basic-auth=users";

    [TestCase("old.test", Login, "new.test", "new.test", "users")]
    [TestCase("old.test", Login, "*.new.test", "*.new.test", "users")]
    [TestCase("old.test", Login, "old.test,new.test", "new.test", "users")]
    [TestCase("old.test,www.test", Login, "new.test,www.test", "new.test", "users")]
    [TestCase("www.test,old.test", Login, "web.test,new.test", "new.test", "users")]
    [TestCase("old.test=81,www.test=80", Login, "old.test=81,www.test=80,new.test=81", "new.test", "users")]
    [TestCase("old.test,www.test/shop", Login, "www.test", "www.test", "users")]
    [TestCase("*.a.test,www.test", "*.a.test basic-auth=users", "*.a.test,www.test,x.a.test", "x.a.test", "users")]
    [TestCase("old.test", "old.test/admin basic-auth=users", "new.test", "new.test/admin", "users")]
    [TestCase("a.test/v1", "/v1/admin basic-auth=users", "a.test/v2", "a.test/v2/admin", "users")]
    [TestCase("old.test", "old.test allow-ip=192.0.2.0/24", "new.test", "new.test", "192.0.2.0/24")]
    [TestCase("old.test", "old.test forward-auth=http://sso:80/check", "new.test", "new.test", "http://sso:80/check")]
    // Pages that were public stay public.
    [TestCase("old.test", "old.test/admin basic-auth=users", "new.test", "new.test", "")]
    [TestCase("old.test", $"{Login}\nold.test/ping no-basic-auth", "new.test", "new.test/ping", "")]
    [TestCase("old.test,www.test", Login, "new.test,www.test", "www.test", "")]
    [TestCase("old.test,www.test", Login, "old.test,web.test", "web.test", "")]
    [TestCase("old.test,www.test", Login, "old.test,www.test,web.test", "web.test", "")]
    [TestCase("old.test,www.test/shop", Login, "www.test", "www.test/shop", "")]
    public void Old_tasks_keep_their_rule_under_a_new_name(string before, string options, string after, string url, string rule)
    {
        var (plane, id) = Start(before, options);
        var old = plane.Running(id);
        Assert.That(old, Has.Length.EqualTo(2));

        plane.UpdateService(id, spec => spec with { Labels = LabelsOf(after), Template = new() { Container = new() { Image = "web:2" } } });
        var rolledBack = DomainRollback.Adjust(plane.State, plane.State.Revision(id, 1)!, plane.State.Service(id)!.Spec);
        Assert.That(rolledBack.Labels, Is.EqualTo(plane.State.Revision(id, 1)!.Spec.Labels), "after a rollback");
        for (var step = 0; step < 30; step++)
        {
            if (plane.Running(id).Any(task => task.Revision == old[0].Revision))
                Assert.That(RuleIn(Effective()), Is.EqualTo(rule), $"at step {step}");
            plane.Settle();
            plane.RunAgents();
            plane.Advance(TimeSpan.FromSeconds(2));
        }
        Assert.That(RuleIn(Effective()), Is.Empty, "after the update");

        ServiceSpec Effective() => new BackendRouting(plane.State, plane.State.Service(id)!).Union.Spec;

        string RuleIn(ServiceSpec spec)
        {
            var host = url.Split('/')[0];
            var labels = RouteOverrides.LabelsAt(spec, host, url[host.Length..]);
            return string.Concat(AccessRules.AccessOptions.Select(option => labels.GetValueOrDefault(option.Label)));
        }
    }

    [Test]
    public void Tasks_that_outlive_a_failed_update_keep_their_login([Values("old.test", "new.test")] string host, [Values] bool replacesTasks)
    {
        var (plane, id) = Start("old.test", Login);
        var good = plane.State.Service(id)!.Spec.Template;
        for (var attempt = 0; attempt < 2; attempt++)
            foreach (var template in (TaskTemplate[])[new() { Container = new() { Image = $"broken:{attempt}" } }, good])
            {
                plane.Advance(TimeSpan.FromSeconds(1));
                plane.UpdateService(id, spec => spec with { Labels = LabelsOf(host), Template = template });
                plane.Settle();
                Assert.That(HasLogin(), template.Container.Image);
            }
        AssertWhileHistoryIsPruned(hasLogin: true);
        Assert.That(ExposureWarnings.Of(plane.State.Service(id)!.Spec, plane.State), Has.One.Contains("require no login, as soon as"));

        if (!replacesTasks)
            plane.UpdateService(id, spec => spec with { Labels = spec.Labels.Add(RouteOptions.Overrides.Label, $"{host} basic-auth=users") });
        plane.UpdateService(id, spec => spec with { Labels = LabelsOf(host) }, template: replacesTasks);
        for (var step = 0; step < 10; step++)
        {
            plane.Converge();
            plane.Advance(TimeSpan.FromSeconds(5));
        }
        AssertWhileHistoryIsPruned(hasLogin: false);

        void AssertWhileHistoryIsPruned(bool hasLogin)
        {
            for (var revision = 0; revision < 15; revision++)
            {
                plane.UpdateService(id, spec => spec with { Labels = spec.Labels.SetItem("note", $"{revision}") });
                plane.Settle();
                Assert.That(HasLogin(), Is.EqualTo(hasLogin));
            }
        }

        bool HasLogin() => RouteOverrides.LabelsAt(new BackendRouting(plane.State, plane.State.Service(id)!).Union.Spec, host, "")
            .ContainsKey(GatewayOptions.BasicAuth.Label);
    }

    [Test]
    public void Old_tasks_keep_a_rule_that_was_added_later_while_the_history_is_pruned()
    {
        var (plane, id) = Start("old.test", Login);
        var old = plane.Running(id).Select(task => task.Id).ToArray();
        plane.UpdateService(id, spec => spec with { Labels = spec.Labels.Add(GatewayOptions.AllowedClients.Label, "192.0.2.0/24") });
        for (var attempt = 0; attempt < 15; attempt++)
        {
            var template = new TaskTemplate { Container = new() { Image = $"broken:{attempt}" } };
            plane.UpdateService(id, spec => spec with { Labels = LabelsOf("old.test"), Template = template });
            plane.Settle();
            Assert.That(plane.Running(id).Select(task => task.Id).Intersect(old), Is.Not.Empty);
            Assert.That(GatewayOptions.AllowedClients.IsSet(new BackendRouting(plane.State, plane.State.Service(id)!).Union.Spec), $"update {attempt}");
        }

        for (var step = 0; step < 10; step++)
        {
            plane.Converge();
            plane.Advance(TimeSpan.FromSeconds(5));
        }
        Assert.That(plane.State.Revision(id, 2), Is.Null, "the revision with the rule is pruned after the old tasks");
    }

    private static (ControlPlane Plane, ServiceId Id) Start(string domains, string options)
    {
        var plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("one", 1);
        plane.Apply(Change.Create(new Secret { Id = new FileId("users"), Name = "users", Data = "ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="u8.ToArray() }));
        var id = plane.AddService("web", 2, spec => spec with { Labels = LabelsOf(domains).Add(RouteOptions.Overrides.Label, options) });
        plane.Converge();
        return (plane, id);
    }

    private static ImmutableSortedDictionary<string, string> LabelsOf(string domains) =>
        StringMap.Empty.Add(GatewayOptions.Domains.Label, domains).Add(GatewayOptions.Port.Label, "80");
}
