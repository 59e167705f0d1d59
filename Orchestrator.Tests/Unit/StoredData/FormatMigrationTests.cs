using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Tests.Unit.StoredData;

/// <summary>An old cluster has what a new one has from its beginning.</summary>
public sealed class FormatMigrationTests
{
    private static readonly DateTimeOffset Now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Test]
    public void The_transaction_that_brings_networks_makes_the_one_for_published_ports()
    {
        var store = new StateStore();
        store.Apply(1, Transaction.Of(Change.Create(new Cluster { Id = new ClusterId("c") })) with { Format = Formats.Lowest });
        Assert.That(store.Apply(2, FormatMigration.To(Transaction.CurrentFormat, store.Current, new NetworkId("n"), Now)).Rejection, Is.Null);
        Assert.That(store.Current.Format, Is.EqualTo(Transaction.CurrentFormat));
        Assert.That(store.Current.IngressNetwork, Is.SameAs(store.Current.NetworkNamed("ingress")).And.Not.Null);
        Assert.That(store.Current.Cluster!.LastNetwork, Is.EqualTo(store.Current.IngressNetwork!.Number));
        Assert.That(FormatMigration.To(Transaction.CurrentFormat, store.Current, new NetworkId("n"), Now).Changes, Is.Empty);
    }
}
