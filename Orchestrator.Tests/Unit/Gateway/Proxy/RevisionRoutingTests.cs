using System.Text;
using Microsoft.AspNetCore.Http;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Support.Gateway.Proxy;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

/// <summary>
/// The leader's routes configure a proxy while a site is updated. Its old program listens on the port OLD, and its new
/// one on NEW. Each responds with its name and the path that it has received.
/// </summary>
internal sealed class RevisionRoutingTests
{
    private const string Admin = LabelledSites.Login;
    private const string Ann = "Authorization: Basic YW5uOnBhc3N3b3Jk";
    private const string NoLogin = "401 authentication required";
    private const string NoTask = "503 no task is ready";
    private const string NoRoute = "404 no route matches this host and path";

    private ProxyRig _rig = null!;
    private TestTask _old = null!;
    private TestTask _new = null!;
    private ControlPlane _plane = null!;
    private RouteTable _table = null!;
    private ServiceId _id;
    private bool _isOlderProxy;

    [SetUp]
    public async Task UpAsync()
    {
        _rig = await ProxyRig.StartAsync();
        _old = await _rig.TaskAsync("old", http => http.Response.WriteAsync($"old {http.Request.Path}"));
        _new = await _rig.TaskAsync("new", http => http.Response.WriteAsync($"new {http.Request.Path}"));
        (_plane, _table, _isOlderProxy) = (NetworkedPlane.Create(), RouteTable.Of(new StateStore().Current), false);
        _plane.AddNetworkedNode("one", 1);
        _plane.AddNetwork("app");
        foreach (var user in (string[])["admin", "ann"])
            _plane.Apply(Change.Create(new Secret
            {
                Id = new FileId(user), Name = user,
                Data = Encoding.ASCII.GetBytes($"{user}:{{SHA}}W6ph5Mm5Pz8GgiULbPgzG37mj9g="),
            }));
    }

    [TearDown]
    public async Task DownAsync() => await _rig.DisposeAsync();

    [TestCase("domain=a.test/api=OLD", "domain=a.test/api=NEW|domain.strip-prefix=true", "new /x", "old /api/x")]
    [TestCase("domain=a.test/api|domain.port=OLD|domain.strip-prefix=true", "domain=a.test/api|domain.port=NEW", "new /api/x", "old /x")]
    [TestCase("domain=a.test=OLD", "domain=a.test=1,a.test/api=NEW|domain.option=/api strip-prefix", "new /x", "old /api/x")]
    public async Task Each_task_gets_the_port_and_prefix_of_its_own_revision(string before, string after, string ofNew, string ofOld)
    {
        Start(before);
        Update(after);
        Assert.That(await ResponsesAsync("a.test/api/x"), Is.EqualTo([$"200 {ofOld}"]));
        StartCanary();
        Assert.That(await ResponsesAsync("a.test/api/x"), Is.EqualTo([$"200 {ofNew}", $"200 {ofOld}"]));
    }

    [Test]
    public async Task Each_task_gets_the_headers_of_its_own_revision()
    {
        Start("domain=a.test=OLD|domain.request-header=X-Mode: one");
        Update("domain=a.test=NEW|domain.request-header=X-Mode: two");
        StartCanary();
        await ResponsesAsync("a.test/");
        Assert.That((_old.Headers["X-Mode"], _new.Headers["X-Mode"]), Is.EqualTo(("one", "two")));
    }

    [Test]
    public async Task A_route_reaches_only_the_tasks_whose_revision_has_it()
    {
        Start("domain=old.test=OLD");
        Update("domain=new.test=NEW");
        Assert.That(await BothAsync(), Is.EqualTo(("200 old /", NoTask)));
        StartCanary();
        Assert.That(await BothAsync(), Is.EqualTo(("200 old /", "200 new /")));
        Promote();
        Assert.That(await BothAsync(), Is.EqualTo((NoRoute, "200 new /")));

        async Task<(string, string)> BothAsync() =>
            ((await ResponsesAsync("old.test/")).Single(), (await ResponsesAsync("new.test/")).Single());
    }

    [Test]
    public async Task An_unfinished_update_that_removes_the_last_domain_keeps_the_site_and_its_login([Values] bool hasNetwork)
    {
        Start("domain=a.test=OLD|domain.basic-auth=admin", hasNetwork);
        Update("");
        Assert.That(await ResponsesAsync("a.test/"), Is.EqualTo([NoLogin]));
        Assert.That(await ResponsesAsync("a.test/", Admin), Is.EqualTo(["200 old /"]));
    }

    [Test]
    public async Task A_route_of_old_tasks_yields_to_a_service_that_takes_it()
    {
        Start("domain=a.test=OLD,b.test=OLD");
        Update("domain=a.test=NEW");
        Assert.That(await ResponsesAsync("b.test/"), Is.EqualTo(["200 old /"]));
        AddOther("domain=b.test=NEW");
        Assert.That(await ResponsesAsync("b.test/"), Is.EqualTo(["200 new /"]));
    }

    [Test]
    public async Task A_new_path_stays_with_another_service_until_it_has_a_backend()
    {
        AddOther("domain=b.test=OLD");
        Start("domain=a.test=1");
        Update("domain=a.test=NEW,b.test/api=NEW");
        Assert.That(await ResponsesAsync("b.test/api"), Is.EqualTo(["200 old /api"]));
        StartCanary();
        Assert.That(await ResponsesAsync("b.test/api"), Is.EqualTo(["200 new /api"]));
    }

    [TestCase("domain.basic-auth=admin", NoLogin)]
    [TestCase("domain.option=a.test basic-auth=admin", NoLogin)]
    [TestCase("domain.allow-ip=192.0.2.0/24", "403 this client is not allowed")]
    public async Task A_dropped_rule_protects_the_old_tasks_but_not_the_new_ones(string rule, string refusal)
    {
        Start($"domain=a.test=OLD|{rule}");
        Update("domain=a.test=NEW");
        Assert.That(await ResponsesAsync("a.test/"), Is.EqualTo([refusal]));
        StartCanary();
        Assert.That(await ResponsesAsync("a.test/"), Is.EqualTo(["200 new /"]));
        _new.Respond = TestTask.Fail;
        Assert.That(await ResponsesAsync("a.test/"), Is.EqualTo(["500 broken"]), "no retry reaches an old task");
    }

    [Test]
    public async Task Only_the_tasks_behind_a_login_lose_the_Authorization_header()
    {
        Start("domain=a.test=OLD|domain.basic-auth=admin");
        Update("domain=a.test=NEW");
        StartCanary();
        Assert.That(await ResponsesAsync("a.test/", Admin), Is.EqualTo(["200 new /", "200 old /"]));
        Assert.That(_old.Headers, Does.ContainKey("X-Forwarded-User").And.Not.ContainKey("Authorization"));
        Assert.That(_new.Headers, Does.ContainKey("Authorization").And.Not.ContainKey("X-Forwarded-User"));
    }

    [Test]
    public async Task An_old_task_needs_both_its_own_login_and_the_newest_one()
    {
        Start("domain=a.test=OLD,b.test=OLD|domain.basic-auth=admin");
        Update("domain=a.test=NEW|domain.basic-auth=ann");
        foreach (var (url, login) in new[] { ("a.test/", Admin), ("a.test/", Ann), ("b.test/", Admin) })
            Assert.That(await ResponsesAsync(url, login), Is.EqualTo([NoLogin]));
        StartCanary();
        Assert.That(await ResponsesAsync("a.test/", Ann), Is.EqualTo(["200 new /"]));
    }

    [Test]
    public async Task A_change_of_labels_alone_reaches_the_tasks_of_all_revisions()
    {
        Start("domain=a.test=OLD|domain.basic-auth=admin");
        Update("domain=a.test=NEW|domain.basic-auth=admin");
        StartCanary();
        string[] both = ["200 new /", "200 old /"];

        Relabel("domain=b.test=NEW|domain.basic-auth=ann");
        for (var revision = 0; revision < 15; revision++) // prunes the history
        {
            _plane.UpdateService(_id, spec => spec with { Labels = spec.Labels.SetItem("note", $"{revision}") });
            _plane.Settle();
        }

        Assert.That(await ResponsesAsync("b.test/", Ann), Is.EqualTo(both));
        Assert.That(await ResponsesAsync("b.test/", Admin), Is.EqualTo([NoLogin]));
        Assert.That(await ResponsesAsync("a.test/", Ann), Is.EqualTo([NoRoute]));
        Relabel("domain=b.test=NEW");
        Assert.That(await ResponsesAsync("b.test/"), Is.EqualTo(both));
    }

    [Test]
    public async Task A_corrected_port_of_the_new_version_leaves_the_old_tasks_theirs()
    {
        Start("domain=a.test=OLD");
        Update("domain=a.test=OLD");
        Relabel("domain=a.test=NEW");
        Assert.That(await ResponsesAsync("a.test/"), Is.EqualTo(["200 old /"]));
    }

    [Test]
    public async Task A_domain_that_replaces_the_published_port_80_reaches_the_target_of_that_port()
    {
        Start("", endpoint: new() { Ports = [new() { Published = 80, Target = (uint)_old.Spec.HttpPort }] });
        Update("domain=a.test=NEW");
        Assert.That(await ResponsesAsync("a.test/"), Is.EqualTo(["200 old /"]));
        Assert.That(_table.Routes.Services[_id.Value].Service!.Ports, Is.Empty);
    }

    [Test]
    public async Task An_outdated_proxy_keeps_the_rules_of_all_tasks()
    {
        _isOlderProxy = true;
        Start("domain=old.test=OLD|domain.option=old.test basic-auth=admin");
        Update("domain=new.test|domain.port=NEW");
        StartCanary();
        foreach (var url in (string[])["old.test/", "new.test/"])
            Assert.That(await ResponsesAsync(url), Is.EqualTo([NoLogin]));
    }

    [Test]
    public async Task An_outdated_proxy_keeps_the_rules_of_tasks_whose_route_another_service_has_taken()
    {
        _isOlderProxy = true;
        Start("domain=old.test=OLD|domain.basic-auth=admin");
        Update("domain=new.test=NEW");
        AddOther("domain=old.test=NEW");
        StartCanary();
        Assert.That(await ResponsesAsync("new.test/"), Is.EqualTo([NoLogin]));
    }

    private ImmutableSortedDictionary<string, string> Labels(string text) => StringMap.Empty.AddRange(
        from label in $"update-canary=1|{(text.Length > 0 ? $"domain.tls=off|{text}" : "")}"
            .Replace("OLD", $"{_old.Spec.HttpPort}", StringComparison.Ordinal)
            .Replace("NEW", $"{_new.Spec.HttpPort}", StringComparison.Ordinal)
            .Split('|', StringSplitOptions.RemoveEmptyEntries)
        let pair = label.Split('=', 2)
        select KeyValuePair.Create($"swarmnet.{pair[0]}", pair[1]));

    private void Start(string labels, bool hasNetwork = true, EndpointSpec? endpoint = null)
    {
        _id = _plane.AddService("web", 2, spec => spec with
        {
            Labels = Labels(labels), Endpoint = endpoint,
            Template = spec.Template with { Networks = hasNetwork ? [new() { Network = "net-app" }] : [] },
        });
        _plane.Converge();
    }

    private void AddOther(string labels)
    {
        var other = _plane.AddService("other", 1, spec => spec with { Labels = Labels(labels) });
        _plane.Settle();
        _plane.Report(_plane.Wanted(other).Single(), TaskState.Running);
    }

    private void Update(string labels)
    {
        _plane.UpdateService(_id, spec => spec with
        {
            Labels = Labels(labels), Endpoint = null, Update = new() { Order = UpdateOrder.StartFirst },
            Template = spec.Template with { Container = new() { Image = "app:2" } },
        });
        _plane.Settle();
    }

    private void Relabel(string labels) => _plane.UpdateService(_id, spec => spec with { Labels = Labels(labels) });

    private void StartCanary()
    {
        _plane.Converge();
        Assert.That(_plane.Running(_id).DistinctBy(task => task.Revision).Count(), Is.EqualTo(2));
    }

    private void Promote()
    {
        _plane.Apply(Revisions.Promoted(_plane.State.Service(_id)!, _plane.Now));
        for (var round = 0; round < 5; round++)
        {
            _plane.Converge();
            _plane.Advance(TimeSpan.FromMinutes(1));
        }
    }

    /// <returns>the distinct responses, sorted. Each of three tasks almost certainly gets one of the requests</returns>
    private async Task<string[]> ResponsesAsync(string url, params string[] headers)
    {
        _table = _table.After(_plane.State);
        var services =
            from routes in _table.Routes.Services.Values
            where routes.Service?.Http is not null
            let http = routes.Service!.Http! with { Hold = null } // a request without a backend fails instead of waiting
            select new ProxyService
            {
                Id = routes.Service!.Id,
                Http = _isOlderProxy ? http with { Revisions = [] } : http,
                Tasks =
                [
                    .. routes.Tasks.Values.Where(task => task.IsReady).Select(task =>
                        ProxyRig.TaskAt(task.Id.Value, task.HttpPort) with { Revision = task.Revision }),
                ],
            };
        _rig.Apply(RecordSerializer.Deserialize<ProxyConfig>(RecordSerializer.Serialize(new ProxyConfig { Services = [.. services] })));
        var responses = new SortedSet<string>(StringComparer.Ordinal);
        for (var request = 0; request < 60; request++)
            responses.Add(await _rig.SendAsync($"http://{url}", headers: headers));
        return [.. responses];
    }
}
