using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Policies;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class CallerFilterTests
{
    private static readonly RoutedNetwork Back = new() { Id = new NetworkId("back"), Number = 1 };
    private static readonly RoutedTask Db = Row("db", node: 1, "10.0.1.2");
    private static readonly RoutedTask Web = Row("web", node: 2, "10.0.1.3");

    private static readonly RoutedService Guarded = new()
    {
        Id = Db.Service,
        Endpoints = [new RoutedEndpoint { Network = Back.Id }],
        Policy = new NetworkPolicy { RestrictsCallers = true, AllowFrom = [new AllowedCaller { Service = Web.Service }] },
    };

    [Test]
    public void A_node_without_guarded_tasks_runs_no_command_after_its_first()
    {
        var filter = FilterOf(DesiredOf([Guarded], Db with { Node = 2 }, Web));
        Assert.That(filter.ChangesSince(null), Does.EndWith("delete table inet sn_policy\n"));
        Assert.That(filter.ChangesSince(filter), Is.Empty);
    }

    [Test]
    public void A_new_caller_that_is_not_ready_only_adds_elements() => Assert.That(
        FilterOf(DesiredOf([Guarded], Db, Web with { IsReady = false })).ChangesSince(FilterOf(DesiredOf([Guarded], Db))),
        Is.EqualTo("add element inet sn_policy any4_db { 10.0.1.3 }\nadd element inet sn_policy known4 { 10.0.1.3 }\n"));

    [Test]
    public void An_address_that_another_service_takes_over_is_no_longer_allowed() => Assert.That(
        FilterOf(DesiredOf([Guarded], Db, Row("other", 2, "10.0.1.3"))).ChangesSince(FilterOf(DesiredOf([Guarded], Db, Web))),
        Is.EqualTo("delete element inet sn_policy any4_db { 10.0.1.3 }\n"));

    [Test]
    public void The_task_of_a_removed_service_stays_guarded_until_it_is_gone()
    {
        var tasks = TaskWithPolicy.AllOf(DesiredOf([], Db), TaskWithPolicy.AllOf(DesiredOf([Guarded], Db), []));
        Assert.That(tasks.Single().Policy, Is.EqualTo(Guarded.Policy));
        Assert.That(TaskWithPolicy.AllOf(DesiredOf([]), tasks), Is.Empty);
    }

    [Test]
    public void A_task_that_the_view_does_not_list_is_closed_only_beside_an_allow_list()
    {
        var policy = TaskWithPolicy.AllOf(Joining(DesiredOf([Guarded])), []).Single().Policy;
        Assert.That((policy.RestrictsCallers, policy.AllowFrom.Length), Is.EqualTo((true, 0)));
        Assert.That(TaskWithPolicy.AllOf(Joining(DesiredOf([Guarded with { Endpoints = [] }])), []), Is.Empty);
        Assert.That(TaskWithPolicy.AllOf(Joining(DesiredOf([Guarded], Web)), []), Is.Empty, "its address has a new owner");

        static DesiredNetworkState Joining(DesiredNetworkState desired) => desired with
        {
            PreparedTasks = desired.PreparedTasks.Add(new TaskId("new"), new TaskNetworks(
                new TaskId("new"), [new AssignedNetwork { Network = Back, Address = "10.0.1.3" }], null)),
        };
    }

    [TestCase(100_000, 1450, "burst 2900 limit 14500")]
    [TestCase(100_000, 8950, "burst 17900 limit 89500")]
    [TestCase(20_000_000, 1450, "burst 125000 limit 250000")]
    [TestCase(10_000_000_000, 1450, "burst 16777216 limit 33554432")]
    public void A_bucket_holds_50_ms_but_at_least_two_packets(long rate, int mtu, string expected) =>
        Assert.That(ShapingDevices.Bucket("bi0", rate, mtu), Does.EndWith($"rate {rate}bit {expected}\n"));

    private static CallerFilter FilterOf(DesiredNetworkState desired) => CallerFilter.Of(desired.View, TaskWithPolicy.AllOf(desired, []));

    private static DesiredNetworkState DesiredOf(RoutedService[] services, params RoutedTask[] tasks) => new(
        NetworkView.Empty.With(new NetworkUpdate { Complete = true, Self = 1, Services = [.. services], Tasks = [.. tasks] })!,
        [], ImmutableDictionary<TaskId, TaskNetworks>.Empty);

    private static RoutedTask Row(string service, int node, string address) => new()
    {
        Id = new TaskId($"{service}1"), Service = new ServiceId(service), Node = node, IsReady = true,
        Addresses = [new NetworkAddress { Network = Back.Id, Address = address }],
    };
}
