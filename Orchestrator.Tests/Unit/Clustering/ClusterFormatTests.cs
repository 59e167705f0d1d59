using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>Features are rejected while a manager runs an older version, and the error names that manager.</summary>
public sealed class ClusterFormatTests
{
    private StateStore _store = null!;

    [SetUp]
    public void Start()
    {
        _store = new StateStore();
        string[] hosts = ["host1", "host2", "host3"];
        _store.Apply(1, Transaction.Of([.. hosts.Select(host => Change.Create(
            new Node { Id = new NodeId(host), Description = new NodeDescription { Hostname = host } }))]));
    }

    [Test]
    public void At_the_level_nothing_is_refused()
    {
        _store.Apply(2, new Transaction { Format = Formats.Networks });
        Assert.That(() => Require(Member("host1", 5), Member("host2", 4)), Throws.Nothing);
    }

    [Test]
    public void An_older_manager_is_named() => Refuses(
        "networks are not available yet: manager host2 (node host2) runs an older version of swarmnet; upgrade it to "
            + "enable the feature automatically",
        Member("host1", 5), Member("host2", 4), Member("host3", 0));

    [Test]
    public void All_older_managers_are_named() => Refuses(
        "networks are not available yet: managers host2 (node host2), host3 (node host3) run an older version of "
            + "swarmnet; upgrade them to enable the feature automatically",
        Member("host1", 5), Member("host2", 4), Member("host3", 4));

    [Test]
    public void An_unreachable_manager_is_named_when_no_other_is_older() => Refuses(
        "networks are not available yet: manager host3 (node host3) cannot be reached, and may run an older version of "
            + "swarmnet; bring each unreachable manager back with this version, or demote it, to enable the feature automatically",
        Member("host1", 5), Member("host2", 5), Member("host3", 0));

    [Test]
    public void While_the_level_is_being_raised_the_error_suggests_a_retry() => Refuses(
        "networks are not available yet: all managers support the feature and are enabling it; try again in a "
            + "moment",
        Member("host1", 5), Member("host2", 5));

    [Test]
    public async Task Proposing_a_kind_that_an_older_manager_does_not_know_is_refused()
    {
        var group = new FakeGroup { Status = FakeGroup.Of("host1", Member("host1", 9), Member("host2", 4)) };
        var manager = new ManagerContext(_store, null!, group, null!, TimeProvider.System, IdSource.Secure) { Stats = null!, Streams = null! };
        var secret = new Secret { Id = new FileId("1"), Name = "db" };
        var refusal = await Assert.ThrowsAsync<ApiException>(
            () => manager.CommitAsync(_ => [Change.Create(secret)], CancellationToken.None));
        Assert.That(refusal!.Message, Does.StartWith("secrets are not available yet: manager host2"));
    }

    private static GroupMember Member(string node, int format) => FakeGroup.Member(node) with { Format = format };

    private void Refuses(string message, params GroupMember[] members)
    {
        var refusal = Assert.Throws<ApiException>(() => Require(members));
        Assert.That((refusal!.Status, refusal.Message), Is.EqualTo((503, message)));
    }

    private void Require(params GroupMember[] members)
    {
        var group = new FakeGroup { Status = FakeGroup.Of("host1", members) };
        ClusterFormat.Require(
            new ManagerContext(_store, null!, group, null!, TimeProvider.System, IdSource.Secure) { Stats = null!, Streams = null! },
            Formats.Networks, "networks");
    }
}
