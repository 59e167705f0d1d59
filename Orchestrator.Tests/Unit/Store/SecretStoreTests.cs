using Orchestrator.Control.Networks;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Store;

/// <summary>Secrets and configs in the replicated state, and the services that reference them.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SecretStoreTests
{
    private readonly ControlPlane plane = new();

    [Test]
    public void A_secret_and_a_config_share_a_name_and_two_secrets_do_not()
    {
        plane.Apply(Change.Create(Secret("1", "db")), Change.Create(new Config { Id = new FileId("2"), Name = "db" }));
        Assert.That(plane.State.ConfigNamed("db")!.Id.Value, Is.EqualTo("2"));
        Assert.That(RefusalOf(Change.Create(Secret("3", "DB"))), Is.EqualTo(new Rejection(RefusalKind.NameTaken, "Secrets/DB")));
    }

    [Test]
    public void A_newer_secret_takes_over_the_name_and_keeps_it_when_the_older_one_goes()
    {
        plane.Apply(Change.Create(Secret("1", "db")));
        plane.Apply(Change.Update(plane.State.Secrets["1"] with { IsReplaced = true }), Change.Create(Secret("2", "db") with { Number = 2 }));
        Assert.That(plane.State.SecretNamed("db")!.Number, Is.EqualTo(2));
        plane.Apply(Change.Delete(plane.State.Secrets["1"]));
        Assert.That(plane.State.SecretNamed("db")!.Number, Is.EqualTo(2));
    }

    [Test]
    public void A_referenced_secret_cannot_be_deleted_before_its_service()
    {
        plane.Apply(Change.Create(Secret("1", "db")));
        var web = plane.AddService("web", 1, spec => WithRef(spec, "1", "db"));
        Assert.That(RefusalOf(Change.Delete(plane.State.Secrets["1"])), Is.EqualTo(new Rejection(RefusalKind.InUse, "Secrets/1")));
        plane.Apply(Change.Delete(plane.State.Service(web)!));
        plane.Apply(Change.Delete(plane.State.Secrets["1"]));
        Assert.That(plane.State.Secrets, Is.Empty);
    }

    [TestCase("1", "db", null)]
    [TestCase("1", "other", "secret not found: other")]
    [TestCase("2", "db", "secret not found: db")]
    public void A_service_names_a_secret_by_id_and_name(string id, string name, string? problem)
    {
        plane.Apply(Change.Create(Secret("1", "db")));
        var spec = WithRef(new ServiceSpec { Name = "web", Template = new TaskTemplate { Container = new ContainerSpec { Image = "a" } } }, id, name);
        Assert.That(ServiceFiles.ProblemOf(plane.State, spec), Is.EqualTo(problem));
        var service = new Service { Id = new ServiceId("web"), Spec = spec };
        Assert.That(ServiceAllocator.TryAllocate(plane.State, service, out _, out _), Is.EqualTo(problem is null));
    }

    [Test]
    public void A_service_needs_its_secrets_when_it_is_written()
    {
        plane.Apply(Change.Create(Secret("1", "db")));
        var late = UserWrites.Create(plane.State, new ServiceId("web"), WithRef(
            new ServiceSpec { Name = "web", Template = new TaskTemplate { Container = new ContainerSpec { Image = "a" } } }, "1", "db"), plane.Now);
        plane.Apply(Change.Delete(plane.State.Secrets["1"]));
        Assert.That(RefusalOf([.. late]), Is.EqualTo(new Rejection(RefusalKind.Missing, "Secrets/1")));
    }

    private static Secret Secret(string id, string name) => new() { Id = new FileId(id), Name = name, Data = new byte[] { 1 } };

    private static ServiceSpec WithRef(ServiceSpec spec, string id, string name) => spec with
    {
        Template = spec.Template with
        {
            Container = spec.Template.Container with
            {
                Secrets = [new FileReference { Id = new FileId(id), Name = name, Target = "password" }],
            },
        },
    };

    private Rejection? RefusalOf(params ReadOnlySpan<Change> changes) => plane.Propose(Transaction.Of(changes)).Rejection;
}
