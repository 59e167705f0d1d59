namespace Orchestrator.Control.Queues;

/// <summary>A positive amount of one resource.</summary>
/// <param name="Resource">see <see cref="ResourceNames"/></param>
internal readonly record struct ResourceAmount(string Resource, double Amount)
{
    /// <summary>What one task of the spec reserves.</summary>
    public static ImmutableArray<ResourceAmount> Of(ServiceSpec spec)
    {
        if (spec.Template.TotalReservations() is not { } reserved)
            return [];
        var all = ImmutableArray.CreateBuilder<ResourceAmount>(2 + reserved.Generic.Length);
        Add(ResourceNames.Cpu, reserved.NanoCpus);
        Add(ResourceNames.Memory, reserved.MemoryBytes);
        foreach (var generic in reserved.Generic)
            Add(ResourceNames.OfGeneric(generic.Kind), generic.Count);
        return all.DrainToImmutable();

        void Add(string resource, long amount)
        {
            if (amount > 0)
                all.Add(new(resource, amount));
        }
    }
}
