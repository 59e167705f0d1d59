namespace Orchestrator.Control.Usage;

internal struct UsageSum
{
    public int Count { get; private set; }

    public UsageRates Total { get; private set; }

    public readonly UsageRates Mean =>
        new(Total.Cpu / Count, Total.Memory / Count, Total.NetworkIn / Count, Total.NetworkOut / Count);

    public void Add(UsageRates task)
    {
        Count++;
        Total = new(Total.Cpu + task.Cpu, Total.Memory + task.Memory,
            Total.NetworkIn + task.NetworkIn, Total.NetworkOut + task.NetworkOut);
    }
}
