using Orchestrator.Core.Transport;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class CloneGuardTests
{
    private const string Original = "192.0.2.1";
    private const string Other = "192.0.2.2";

    private static readonly NodeId Id = new("n1");

    private readonly FakeTimeProvider _clock = new();
    private readonly ControlPlane _plane = new();
    private SessionTable _sessions = null!;
    private CloneGuard _guard = null!;

    private string Recorded => _plane.State.Node(Id)!.CloneAddress;

    [SetUp]
    public void SetUp()
    {
        _plane.AddCluster();
        _plane.AddNode(Id.Value);
        var context = new DispatchingContext(_plane.Store, new StoreProposer(_plane.Store), _clock, _plane.Ids);
        _sessions = new SessionTable(_clock);
        _guard = new CloneGuard(new SessionsContext(context, _sessions, Statuses: null!, new NodeWriter(context)));
        _sessions.Open(Id, Original);
    }

    [Test]
    public async Task A_node_with_a_new_address_is_admitted_once_its_old_session_is_silent()
    {
        Assert.That(await AdmitsAsync(Other), Is.False);
        _clock.Advance(_plane.State.HeartbeatTimeouts.Suspect);
        Assert.That((await AdmitsAsync(Other), Recorded), Is.EqualTo((true, "")));
    }

    [Test]
    public async Task A_clone_stays_refused_while_the_original_restarts_and_is_forgotten_when_it_gives_up()
    {
        Assert.That(await AdmitsAsync(Other), Is.False);
        _clock.Advance(_plane.State.HeartbeatTimeouts.Heartbeat);
        _sessions.Touch(Id);
        Assert.That((await AdmitsAsync(Other), Recorded), Is.EqualTo((false, Other)));

        _sessions.Remove(_sessions.Find(Id)!, "the daemon has stopped");
        for (var attempt = 0; attempt < 10; attempt++)
        {
            _clock.Advance(TimeSpan.FromSeconds(10));
            await _guard.ClearExpiredAsync(default);
            Assert.That(await AdmitsAsync(Other), Is.False);
        }
        Assert.That(await AdmitsAsync(Original), Is.True);

        _clock.Advance(TimeSpan.FromMinutes(1));
        await _guard.ClearExpiredAsync(default);
        Assert.That(Recorded, Is.Empty);
    }

    private async Task<bool> AdmitsAsync(string address)
    {
        try
        {
            await _guard.RequireOriginalAsync(Id, address, default);
            return true;
        }
        catch (RejectedException)
        {
            return false;
        }
    }
}
