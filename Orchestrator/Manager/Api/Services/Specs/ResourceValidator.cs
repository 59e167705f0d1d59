using System.Globalization;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class ResourceValidator
{
    private const string GenericField = "TaskTemplate.Resources.Reservations.GenericResources";
    private const long MinNanoCpus = 1_000_000;
    private const long MinMemory = 4 * 1024 * 1024;

    public static void Check(ResourceRequirements? resources)
    {
        if (resources?.Limits is { } limits)
        {
            Amounts(limits.NanoCpus, limits.MemoryBytes);
            if (limits.Pids < 0)
                throw ApiException.Bad($"invalid pids value {limits.Pids}: must be 0 (no limit) or more");
        }
        if (resources?.Reservations is { } reservations)
        {
            Amounts(reservations.NanoCpus, reservations.MemoryBytes);
            foreach (var generic in reservations.Generic)
                Generic(generic);
            var kinds = reservations.Generic.CountBy(generic => generic.Kind);
            if (kinds.FirstOrDefault(kind => kind.Value > 1).Key is { } duplicate)
                throw ApiException.Bad($"{GenericField}: '{duplicate}' is requested twice");
        }
    }

    private static void Amounts(long nano, long bytes)
    {
        if (nano is < 0 or > 0 and < MinNanoCpus)
            throw ApiException.Bad(
                $"invalid cpu value {(nano / 1e9).ToString(CultureInfo.InvariantCulture)}: Must be at least 0.001");
        if (bytes is < 0 or > 0 and < MinMemory)
            throw ApiException.Bad($"invalid memory value {bytes}: Must be at least 4MiB");
    }

    private static void Generic(GenericResource resource)
    {
        TextChecks.Identifier($"{GenericField}: kind", resource.Kind);
        if (resource.Unit.Length > 0)
            throw ApiException.Bad($"{GenericField}: a service must request '{resource.Kind}' by count, not by name: "
                + "use DiscreteResourceSpec");
        if (resource.Count < 0)
            throw ApiException.Bad(
                $"{GenericField}: the count of '{resource.Kind}' must be 0 or more, not {resource.Count}");
    }
}
