using Orchestrator.Client.Kubernetes.Schema;

namespace Orchestrator.Client.Kubernetes.Translation;

internal static class ContainerResources
{
    // The smallest values that the API or a Docker engine accepts.
    private const long MinReservedCpu = 1_000_000;
    private const long MinCpuLimit = 10_000_000;
    private const long MinReservedMemory = 4 << 20;
    private const long MinMemoryLimit = 6 << 20;

    public static ResourcesDto? Of(Field resources)
    {
        var (requests, limits) = (resources["requests"], resources["limits"]);
        var gpus = 0L;
        foreach (var (name, amount) in requests.Entries.Concat(limits.Entries))
            if (name == "ephemeral-storage")
                amount.Warn("has no effect: disk space is not limited or reserved");
            else if (name.EndsWith(".com/gpu", StringComparison.Ordinal))
                gpus = Math.Max(gpus, Quantity.Of(amount) ?? 0);
            else if (name is not ("cpu" or "memory"))
                amount.Error("is not supported: the resources are cpu, memory and GPUs, such as nvidia.com/gpu");
        var (cpu, cpuLimit) = Amounts(resources, "cpu");
        var (memory, memoryLimit) = Amounts(resources, "memory");
        if (cpu == 0 && cpuLimit == 0 && memory == 0 && memoryLimit == 0 && gpus == 0)
            return null;
        return new ResourcesDto
        {
            Limits = new()
            {
                NanoCpus = AtLeast(cpuLimit, MinCpuLimit),
                MemoryBytes = AtLeast(memoryLimit, MinMemoryLimit),
            },
            Reservations = new()
            {
                NanoCpus = AtLeast(cpu, MinReservedCpu),
                MemoryBytes = AtLeast(memory, MinReservedMemory),
                GenericResources = gpus == 0 ? null
                    : [new() { DiscreteResourceSpec = new() { Kind = "gpu", Value = gpus } }],
            },
        };
    }

    /// <summary>CPU in billionths of a core, memory in bytes; 0 if it is not set.</summary>
    public static (long Request, long Limit) Amounts(Field resources, string name)
    {
        var scale = name == "cpu" ? Quantity.Nano : 1;
        var (request, limit) = (resources["requests"][name], resources["limits"][name]);
        var limitValue = Quantity.Of(limit, scale) ?? 0;
        var requestValue = Quantity.Of(request, scale) ?? limitValue;
        if (limitValue > 0 && requestValue > limitValue)
            request.Error($"{request.Text} is more than the limit of {limit.Text}");
        foreach (var amount in (Field[])[request, limit])
            if (name == "memory" && amount.Text is [.., 'm'] && Quantity.Parse(amount.Text) < MinReservedMemory)
                amount.Error($"the unit m means thousandths of a byte: write {amount.Text[..^1]}Mi");
        return (requestValue, limitValue);
    }

    private static long AtLeast(long value, long min) => value == 0 ? 0 : Math.Max(value, min);
}
