namespace Orchestrator.Core.Model;

/// <summary>Engine labels derived from the engine's own information. They cannot be overridden.</summary>
public static class DerivedLabels
{
    public const string StorageDriver = "storagedriver";
    public const string KernelVersion = "kernelversion";
    public const string OperatingSystem = "operatingsystem";

    public static ImmutableArray<string> All { get; } = [StorageDriver, KernelVersion, OperatingSystem];
}
