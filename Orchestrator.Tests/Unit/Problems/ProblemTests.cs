using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader.Webhooks;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Problems;

/// <summary>The list of problems and its events, on a control plane whose clock the test drives.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ProblemTests
{
    private readonly ControlPlane _plane = new();
    private ProblemDebouncer _announcer = new();
    private GroupStatus _group = new();

    [SetUp]
    public void SetUp()
    {
        _plane.AddCluster();
        _plane.AddNode("n1");
        _plane.AddNode("n2");
    }

    private string[] Ids => [.. List().Select(problem => problem.Id)];

    private string[] Events
    {
        get
        {
            var events = new List<string>();
            for (var one = _plane.State.Events.FirstAfter(EventCursor.Start); one is not null;
                one = _plane.State.Events.FirstAfter(one.Cursor))
                if (one.Type == ProblemEvents.Type)
                    events.Add($"{one.Action} {one.Subject}");
            return [.. events];
        }
    }

    [Test]
    public void A_webhook_that_accepts_nothing_becomes_a_problem()
    {
        var failed = new WebhookDelivery { Attempts = 1, FirstAttempt = _plane.Now, Status = 404 };
        _plane.Apply(Change.Create(new EventWebhook
        {
            Id = new("chat"), Name = "chat", Url = "https://chat.test/", Progress = new() { Blocking = failed },
        }));
        Assert.That(Ids, Is.Empty);
        _plane.Advance(TimeSpan.FromMinutes(10));
        Assert.That(Ids, Is.EqualTo(["webhook/chat"]));
    }

    [Test]
    public void An_outdated_node_is_a_problem_until_it_is_upgraded()
    {
        _plane.ChangeNode("n2", ControlPlane.Outdated);
        Assert.That(Ids, Is.EqualTo(["outdated/n2"]));

        _plane.ChangeNode("n2", ControlPlane.Upgraded);
        Assert.That(Ids, Is.Empty);
    }

    [Test]
    public void A_full_disk_stays_a_problem_while_its_node_is_down()
    {
        var labels = StringMap.Empty.Add(LabelNames.DiskFull, "no space");
        _plane.ChangeNode("n2", node => node with { Description = node.Description with { EngineLabels = labels } });
        _plane.SetNodeState("n2", NodeState.Down);
        Assert.That(Ids, Does.Contain("disk/n2"));
    }

    [Test]
    public void A_slow_start_an_update_and_a_drain_send_nothing()
    {
        var web = _plane.AddService("web", 2);
        Pass(seconds: 300, runsAgents: false);
        Pass(10);
        _plane.UpdateService(web, spec => spec, template: true);
        Pass(seconds: 300, runsAgents: false);
        Pass(60);
        Assert.That(_plane.Running(web).Select(task => task.NodeId), Is.Unique);
        _plane.ChangeNode("n2", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        Pass(60);
        _plane.SetNodeState("n2", NodeState.Down);
        Pass(120);
        Assert.That(_plane.Running(web), Has.Length.EqualTo(2));
        Assert.That(Events, Is.Empty);
    }

    [Test]
    public void A_start_that_never_ends_is_a_problem()
    {
        _plane.AddService("web", 1);
        Pass((int)ServiceProblems.StartLimit.TotalSeconds + 50, runsAgents: false);
        Assert.That(Events, Is.EqualTo(["open service/web"]));
    }

    [Test]
    public void A_problem_is_listed_at_once_announced_once_and_resolved_by_the_next_leader()
    {
        _plane.AddService("db", 1, spec => spec with
        {
            Template = spec.Template with { Placement = new() { Constraints = ["node.labels.disk==ssd"] } },
        });
        Pass(1);
        Assert.That((Ids, Events), Is.EqualTo((new[] { "service/db" }, Array.Empty<string>())));
        Assert.That(List().Single().Finding.Fix, Does.Contain("--label-add disk=ssd"));
        Pass(50);
        _announcer = new();
        Pass(100);
        _plane.ChangeNode("n1", node => node with { Spec = node.Spec with { Labels = StringMap.Empty.Add("disk", "ssd") } });
        _announcer = new();
        Pass(20);
        Assert.That(Events, Is.EqualTo(["open service/db", "resolve service/db"]));
    }

    [Test]
    public void A_crash_loop_is_one_problem_although_its_tasks_run_in_between()
    {
        var web = _plane.AddService("web", 1);
        for (var round = 0; round < 60; round++)
        {
            Pass(5);
            foreach (var task in _plane.Running(web))
                _plane.Report(task, TaskState.Failed, "exit 1");
        }
        Assert.That(Events, Is.EqualTo(["open service/web"]));
    }

    [Test]
    public void Repeated_crashes_after_long_runs_are_a_problem_for_an_hour()
    {
        var web = _plane.AddService("web", 1);
        for (var round = 0; round < 4; round++)
        {
            Pass(90);
            _plane.Report(_plane.Running(web).Single(), TaskState.Failed, "exit 1");
        }
        Assert.That(Events, Is.EqualTo(["open service/web"]));
        Pass(3600);
        Assert.That(Events, Is.EqualTo(["open service/web", "resolve service/web"]));
    }

    [Test]
    public void A_missing_dependency_is_a_problem_at_once()
    {
        _plane.AddService("web", 1, spec => spec with { Labels = spec.Labels.Add(ServiceOptions.DependsOn.Label, "db") });
        Pass(2);
        Assert.That(Ids, Is.EqualTo(["service/web"]));
        Assert.That(List().Single().Finding, Has.Property("Detail").EndsWith("service db, which does not exist")
            .And.Property("Fix").StartsWith("create service db"));

        _plane.AddService("db", 1);
        Pass(1, runsAgents: false);
        Assert.That(Ids, Is.Empty, "waiting for a dependency that starts is normal");
    }

    [Test]
    public void A_global_service_without_a_node_names_the_constraint_and_the_fix()
    {
        _plane.AddService("edge", 0, spec => spec with
        {
            Mode = new() { Kind = ModeKind.Global },
            Template = spec.Template with { Placement = new() { Constraints = ["node.labels.edge==true"] } },
        });
        Pass(1);
        Assert.That(List().Single().Finding, Has.Property("Detail").Contains("node.labels.edge==true")
            .And.Property("Fix").Contains("--label-add edge=true"));
    }

    [Test]
    public void A_global_service_without_a_node_is_a_problem()
    {
        _plane.AddService("edge", 0, spec => spec with
        {
            Mode = new() { Kind = ModeKind.Global },
            Template = spec.Template with { Placement = new() { Constraints = ["node.labels.edge==true"] } },
        });
        Pass(60);
        _plane.ChangeNode("n1", node => node with { Spec = node.Spec with { Labels = StringMap.Empty.Add("edge", "true") } });
        Pass(60);
        Assert.That(Events, Is.EqualTo(["open service/edge", "resolve service/edge"]));
    }

    [TestCase("* * * * *", "forbid", "node.labels.disk==ssd", "replaced by later ones")]
    [TestCase("1 0 * * *", "forbid", "node.labels.disk==ssd", "constraints not satisfied")]
    [TestCase("* * * * *", "replace", "node.id!=none", "replaced by later ones")]
    [TestCase("* * * * *", "forbid", "node.id!=none", "later runs are skipped")]
    [TestCase("* * * * *", "allow", "node.id!=none", "beside later runs")]
    public void A_scheduled_job_that_never_finishes_is_a_problem(string schedule, string overlap, string constraint, string cause)
    {
        var job = _plane.AddService("report", 1, spec => spec with
        {
            Mode = new() { Kind = ModeKind.ReplicatedJob, MaxConcurrent = 1, TotalCompletions = 1 },
            Labels = spec.Labels.Add(ServiceOptions.Schedule.Label, schedule).Add(ServiceOptions.ScheduleOverlap.Label, overlap),
            Template = spec.Template with { Placement = new() { Constraints = [constraint] } },
        });
        for (var round = 0; round < 160; round++)
        {
            Pass(5, runsAgents: false);
            foreach (var task in _plane.State.TasksOf(job).Values.Where(task => task.Status.State.HoldsResources()))
                _plane.Report(task, task.Desired > TaskState.Complete ? TaskState.Shutdown : TaskState.Running);
        }
        Assert.That(Events, Is.EqualTo(["open job/report"]));
        Assert.That(List().Single().Finding.Detail, Does.Contain(cause));
    }

    [Test]
    public void A_single_crash_and_a_short_absence_send_nothing()
    {
        var web = _plane.AddService("web", 1);
        Pass(5);
        _plane.Report(_plane.Running(web).Single(), TaskState.Failed, "exit 1");
        _plane.SetNodeState("n2", NodeState.Down);
        Pass(30);
        _plane.SetNodeState("n2", NodeState.Ready);
        Pass(120);
        Assert.That(Events, Is.Empty);
    }

    [Test]
    public void A_service_that_was_meant_to_end_has_no_problem([Values] bool succeeds)
    {
        var once = _plane.AddService("once", 1, spec => spec with
        {
            Template = spec.Template with { Restart = new() { Condition = RestartCondition.None } },
        });
        Pass(1);
        _plane.Report(_plane.Running(once).Single(), succeeds ? TaskState.Complete : TaskState.Failed);
        Pass(1);
        Assert.That(Ids, Has.Length.EqualTo(succeeds ? 0 : 1));
    }

    [Test]
    public void A_site_whose_server_has_exited_is_a_problem()
    {
        var site = _plane.AddService("site", 1, spec => spec with
        {
            Template = spec.Template with { Restart = new() { Condition = RestartCondition.OnFailure } },
        });
        Pass(1);
        _plane.Report(_plane.Running(site).Single(), TaskState.Complete);
        _plane.UpdateService(site, spec => spec with { Labels = spec.Labels.Add(GatewayOptions.Domains.Label, "site.test=80") });
        Assert.That(Ids, Does.Contain("service/site"));
    }

    [Test]
    public void Only_a_writable_bind_mount_excuses_replicas_on_one_node([Values] bool isReadOnly)
    {
        _plane.SetNodeState("n2", NodeState.Down);
        _plane.AddService("web", 2, spec => VolumeCluster.Mounting(
            spec, new Mount { Type = MountType.Bind, Source = "/etc/localtime", Target = "/etc/localtime", ReadOnly = isReadOnly }));
        Pass(1);
        _plane.SetNodeState("n2", NodeState.Ready);
        Pass(1);
        Assert.That(Ids, Has.Length.EqualTo(isReadOnly ? 1 : 0));
    }

    [Test]
    public void A_warning_that_becomes_critical_is_announced_again()
    {
        Label(LabelNames.DiskPressure, true);
        Pass(60);
        for (var round = 0; round < 3; round++)
        {
            Label(LabelNames.DiskFull, true);
            Pass(1);
            Label(LabelNames.DiskFull, false);
            Pass(60);
        }
        Label(LabelNames.DiskPressure, false);
        Pass(20);
        Assert.That(Events, Is.EqualTo(["open disk/n1", "open disk/n1", "resolve disk/n1"]));
    }

    [TestCase("memory")]
    [TestCase("network")]
    [TestCase("proxy")]
    [TestCase("ports")]
    public void A_condition_that_a_node_reports_lasts_as_long_as_the_report(string kind)
    {
        _plane.AddNetwork("net");
        var healthy = _plane.State.Node(new("n1"))!.Description;
        _plane.ChangeNode("n1", node => node with
        {
            Description = kind switch
            {
                "memory" => healthy.WithMemoryPressure("low"),
                "network" => healthy with { Networking = new() { Error = "nft is missing" } },
                "proxy" => healthy with { Networking = new() { ProxyError = "it exits" } },
                _ => healthy with { Networking = new() { PortConflicts = ["tcp/80 nginx (812)"] } },
            },
        });
        Pass(120);
        _plane.ChangeNode("n1", node => node with { Description = healthy });
        Pass(20);
        Assert.That(Events, Is.EqualTo([$"open {kind}/n1", $"resolve {kind}/n1"]));
    }

    [TestCase(true, true, 0)]
    [TestCase(false, true, 1)]
    [TestCase(true, false, 1)]
    public void A_manager_that_cannot_vote_is_a_problem(bool isReachable, bool votes, int problems)
    {
        _plane.ChangeNode("n2", node => node with { Spec = node.Spec with { Role = NodeRole.Manager } });
        _group = FakeGroup.Of("n1", FakeGroup.Member("n1"), FakeGroup.Member("n2", isReachable, votes), FakeGroup.Member("n3"));
        Assert.That(Ids, Is.EqualTo(Enumerable.Repeat("manager/n2", problems)));
    }

    [TestCase(75, false)]
    [TestCase(77, true)]
    [TestCase(103, true)]
    [TestCase(105, false)]
    public void A_token_is_a_problem_around_its_expiry(int day, bool isProblem)
    {
        var token = new UserCredential
        {
            Id = "t", Digest = "", Kind = CredentialKind.Token, CreatedAt = _plane.Now, ExpiresAt = _plane.Now.AddDays(90),
        };
        _plane.Apply(Change.Create(new User { Id = "u", Name = "ci", Credentials = [token] }));
        _plane.Advance(TimeSpan.FromDays(day));
        Assert.That(Ids, Has.Length.EqualTo(isProblem ? 1 : 0));
    }

    [Test]
    public void Replicas_on_one_node_are_a_problem_only_if_another_could_run_them()
    {
        _plane.ChangeNode("n2", node => node with { Spec = node.Spec with { Availability = Availability.Pause } });
        _plane.AddService("web", 2);
        Pass(1);
        Assert.That(Ids, Is.Empty);
        _plane.ChangeNode("n2", node => node with { Spec = new() });
        Assert.That(Ids, Is.EqualTo(["placement/web"]));
    }

    /// <summary>The leader lists the problems every few seconds, and an idle daemon collects its garbage in full.</summary>
    [Test]
    public void Healthy_services_cost_little_memory_to_check()
    {
        const int Services = 200;
        for (var number = 0; number < Services; number++)
            _plane.AddService($"web{number}", 2);
        Pass(1);
        Assert.That(Ids, Is.Empty);

        var before = GC.GetAllocatedBytesForCurrentThread();
        List();

        Assert.That((GC.GetAllocatedBytesForCurrentThread() - before) / Services, Is.LessThan(500));
    }

    [TestCase("", "node/n1", "shop_db, shop_web, shop_worker")]
    [TestCase("blue", "service/blue/shop_db", "shop_web, shop_worker")]
    public void A_dead_host_is_one_alert_that_stays_open_until_its_services_have_recovered(string ns, string cause, string affected)
    {
        var worker = AddShop(ns);
        _plane.SetNodeState("n1", NodeState.Down);
        Crash(worker, seconds: 300);
        string[] alerts = [.. new[] { "node/n1", cause }.Distinct()];
        Assert.That(Events, Is.EquivalentTo(alerts.Select(id => $"open {id}")));
        Assert.That(_plane.State.All(StoredKinds.Problems)[cause].Attributes["affects"], Is.EqualTo(affected));
        var effect = List().Single(problem => problem.Service?.Id == worker);
        Assert.That((effect.CauseId, effect.Finding.Fix.Contains("rollback")), Is.EqualTo((cause, false)));

        _plane.SetNodeState("n1", NodeState.Ready);
        Crash(worker, seconds: 60);
        Assert.That(Events, Does.Not.Contain($"resolve {cause}"));
        Pass(400);
        Assert.That(Events, Is.EquivalentTo(alerts.SelectMany(id => new[] { $"open {id}", $"resolve {id}" })));
    }

    [Test]
    public void An_effect_that_outlasts_its_cause_is_announced_itself()
    {
        var worker = AddShop("");
        _plane.SetNodeState("n1", NodeState.Down);
        Crash(worker, seconds: 120);
        _plane.SetNodeState("n1", NodeState.Ready);
        Crash(worker, (int)ProblemEffects.RecoveryTime.TotalSeconds + 60);
        Assert.That(Events, Is.EquivalentTo(["open node/n1", "open service/shop_worker", "resolve node/n1"]));
    }

    [Test]
    public void A_cause_that_ends_right_after_its_alert_still_explains_its_effects()
    {
        var worker = AddShop("");
        _plane.SetNodeState("n1", NodeState.Down);
        for (var second = 0; second < 60 && Events.Length == 0; second++)
            Crash(worker, seconds: 1);
        _plane.SetNodeState("n1", NodeState.Ready);
        Crash(worker, seconds: 60);
        Assert.That(Events, Is.EqualTo(["open node/n1"]));
    }

    [Test]
    public void A_service_that_is_down_for_lack_of_memory_is_one_critical_problem()
    {
        var web = _plane.AddService("web", 1);
        Pass(5);
        for (var second = 0; second < 120; second++)
        {
            foreach (var task in _plane.Running(web))
                _plane.Report(task, TaskState.Failed, "task: non-zero exit (137): out of memory");
            Pass(1);
        }
        Assert.That(Events.Distinct(), Is.EqualTo(["open out-of-memory/web"]));
        Assert.That(_plane.State.All(StoredKinds.Problems)["out-of-memory/web"].IsCritical);
    }

    [Test]
    public void A_dead_host_does_not_explain_the_crashes_of_an_unrelated_service()
    {
        AddShop("");
        var other = _plane.AddService("other", 1, spec => On(spec, "n2"));
        Pass(5);
        _plane.SetNodeState("n1", NodeState.Down);
        Crash(other, seconds: 120);
        Assert.That(Events, Is.EquivalentTo(["open node/n1", "open service/other"]));
    }

    [Test]
    public void A_filter_for_a_service_matches_the_problem_that_affects_it([Values("shop_db", "shop")] string name)
    {
        AddShop("");
        _plane.SetNodeState("n1", NodeState.Down);
        Pass(60);
        var opened = _plane.State.Events.After(EventCursor.Start).Single(one => one.Type == ProblemEvents.Type);
        var filter = WebhookChannel.FilterOf(new() { Id = new("h"), Name = "h", Url = "", Events = ["problem.*"], Filters = [$"service={name}"] });
        Assert.That(filter(opened), Is.EqualTo(name == "shop_db"));
    }

    [TestCase(1, true)]
    [TestCase(61, false)]
    public void A_rollback_is_advised_only_after_a_recent_change(int minutes, bool isAdvised)
    {
        var web = _plane.AddService("web", 1);
        Pass(10);
        _plane.UpdateService(web, spec => spec, template: true);
        Pass(60);
        _plane.Advance(TimeSpan.FromMinutes(minutes));
        Crash(web, seconds: 100);
        Assert.That(List().Single().Finding.Fix.Contains("swarmnet service rollback web"), Is.EqualTo(isAdvised));
    }

    [TestCase(null, null, "run swarmnet service update --init shop_web")]
    [TestCase("shop", null, "set \"init: true\" for service web in the Compose file of stack shop, and deploy again")]
    [TestCase("shop", "Deployment/web", "set a field in the manifest of Deployment/web, and deploy again")]
    public void A_fix_changes_the_file_that_the_next_deployment_reads(string? stack, string? origin, string fix)
    {
        var labels = stack is null ? StringMap.Empty : StringMap.Empty.Add(StackLabels.Namespace, stack);
        var web = _plane.AddService("shop_web", 1, spec => spec with { Labels = origin is null ? labels : labels.Add(WorkloadLabels.Origin, origin) });
        Assert.That(ServiceAdvice.Set(_plane.State.Service(web)!, "--init", "\"init: true\"", "a field"), Is.EqualTo(fix));
    }

    private static ServiceSpec On(ServiceSpec spec, string node) =>
        spec with { Template = spec.Template with { Placement = new() { Constraints = [$"node.id=={node}"] } } };

    /// <summary>The site declares that it needs the database on n1, and the worker does not.</summary>
    /// <returns>the worker</returns>
    private ServiceId AddShop(string ns)
    {
        if (ns.Length > 0)
            _plane.Apply(Change.Create(new ClusterNamespace { Name = ns, Meta = ObjectMeta.New(_plane.Now) }));
        _plane.ChangeNode("n1", node => ControlPlane.WithNetworks(node) with { Number = 1 });
        _plane.ChangeNode("n2", node => ControlPlane.WithNetworks(node) with { Number = 2 });
        var labels = StringMap.Empty.Add(StackLabels.Namespace, "shop").Add(IsolationOptions.CloudMetadata.Label, "allow");
        _plane.AddService("shop_db", 1, spec => On(spec, "n1") with { Labels = labels, Namespace = ns });
        _plane.AddService("shop_web", 1, spec => On(spec, "n2") with
        {
            Labels = labels.Add(ServiceOptions.DependsOn.Label, "shop_db"), Namespace = ns,
        });
        var worker = _plane.AddService("shop_worker", 1, spec => On(spec, "n2") with { Labels = labels, Namespace = ns });
        Pass(10);
        Assert.That(List().Select(problem => problem.Finding.Detail), Is.Empty);
        return worker;
    }

    private void Crash(ServiceId service, int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            foreach (var task in _plane.Running(service))
                _plane.Report(task, TaskState.Failed, "exit 1");
            Pass(1);
        }
    }

    private ImmutableArray<Problem> List() => ClusterProblems.Of(_plane.State, _group, _plane.Now);

    private void Label(string name, bool isSet) => _plane.ChangeNode("n1", node => node with
    {
        Description = node.Description with
        {
            EngineLabels = isSet ? node.Description.EngineLabels.Add(name, "low") : node.Description.EngineLabels.Remove(name),
        },
    });

    private void Pass(int seconds, bool runsAgents = true)
    {
        for (var second = 0; second < seconds; second++)
        {
            if (runsAgents)
                _plane.Converge();
            else
                _plane.Settle();
            if (_announcer.Decide(_plane.State, List(), _plane.Now).Changes is { IsEmpty: false } changes)
                _plane.Propose(new Transaction { Changes = changes, At = _plane.Now });
            _plane.Advance(TimeSpan.FromSeconds(1));
        }
    }

    [Test]
    public void A_firewall_that_drops_the_overlay_is_one_problem_of_its_node()
    {
        _plane.AddNode("n3");
        Report("n1", 1, 2);
        Report("n2", 2, 3, 1);
        Report("n3", 3);
        Assert.That(List().Single().Finding.Summary, Is.EqualTo("tasks on node n2 cannot reach tasks on n1, n3"));

        _plane.SetNodeState("n2", NodeState.Down);
        Assert.That(List().Select(problem => problem.Kind), Is.EqualTo([ProblemKind.Node]));

        void Report(string name, int number, params int[] silent) => _plane.ChangeNode(name, node => node with
        {
            Number = number, Description = node.Description with { Networking = new() { UnreachablePeers = [.. silent] } },
        });
    }
}
