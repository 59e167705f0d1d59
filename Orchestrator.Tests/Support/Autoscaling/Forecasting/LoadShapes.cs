using System.Globalization;

namespace Orchestrator.Tests.Support.Autoscaling.Forecasting;

/// <summary>Seeded demand, one value per tick from a Monday's midnight. A demand of 1 saturates one task.</summary>
internal static class LoadShapes
{
    public const int TickSeconds = 5;
    public const int TicksPerDay = 86_400 / TickSeconds;
    private const int Day = 1440;

    public static string[] Periodic { get; } = ["smooth_daily", "daily_ramp", "weekly", "scheduled_bursts", "hourly_bursts"];

    public static string[] Irregular { get; } = ["noise", "random_walk", "random_bursts"];

    /// <summary>A daily ramp with random bursts, a level shift and a change to daylight saving time.</summary>
    public const string Disturbed = "disturbed";

    public static float[] Generate(string shape, int seed, int days)
    {
        var random = new Random(seed);
        var demandAt = shape switch
        {
            "smooth_daily" => minute => 14 - (10 * Math.Cos(2 * Math.PI * minute / Day)),
            "daily_ramp" => OfficeHours(random, days, weekend: 1),
            "weekly" => OfficeHours(random, days, weekend: 0.1),
            "scheduled_bursts" => Schedule(random, days, every: 360, shortest: 15, longest: 45),
            "hourly_bursts" => Schedule(random, days, every: 60, shortest: 5, longest: 15),
            "noise" => Wander(random, days, memoryMinutes: 3, deviation: 0.25),
            "random_walk" => Wander(random, days, memoryMinutes: 2 * Day, deviation: 0.6),
            "random_bursts" => Bursts(random, days, perDay: 6, _ => 8),
            Disturbed => Disturb(random, days),
            _ => throw new ArgumentException($"unknown shape {shape}", nameof(shape)),
        };
        // On top of every shape: 5 % of noise that lasts about two minutes, and 3 % from tick to tick.
        var memory = Math.Exp(-TickSeconds / 120.0);
        var demand = new float[days * TicksPerDay];
        var noise = 0.0;
        for (var tick = 0; tick < demand.Length; tick++)
        {
            noise = (memory * noise) + (0.05 * Math.Sqrt(1 - (memory * memory)) * Normal(random));
            demand[tick] = (float)(demandAt(tick * TickSeconds / 60.0) * (1 + noise + (0.03 * Normal(random))));
        }
        return demand;
    }

    /// <summary>Reads a header and rows of "time,count". Interpolates linearly, and scales the peak to 40 tasks.</summary>
    public static float[] ReadTrace(string path)
    {
        var points = File.ReadLines(path).Skip(1).Select(line => line.Split(','))
            .GroupBy(row => DateTime.Parse(row[0], CultureInfo.InvariantCulture))
            .Select(rows => (At: rows.Key, Count: rows.Sum(row => double.Parse(row[1], CultureInfo.InvariantCulture))))
            .OrderBy(point => point.At).ToArray();
        var scale = 40 / points.Max(point => point.Count);
        var demand = new List<float>();
        foreach (var (from, to) in points.Zip(points.Skip(1)))
        {
            var ticks = (int)(to.At - from.At).TotalSeconds / TickSeconds;
            for (var tick = 0; tick < ticks; tick++)
                demand.Add((float)(scale * double.Lerp(from.Count, to.Count, (double)tick / ticks)));
        }
        return [.. demand];
    }

    /// <summary>Rises sixfold in 2 to 8 minutes each morning. The time varies by 2 minutes, the height by 10 %.</summary>
    private static Func<double, double> OfficeHours(Random random, int days, double weekend)
    {
        var (opens, rise) = (Between(random, 420, 540), Between(random, 2, 8));
        var shifts = Enumerable.Range(0, days + 1).Select(_ => Between(random, -2, 2)).ToArray();
        var heights = Enumerable.Range(0, days + 1)
            .Select(day => Between(random, 18, 22) * (day % 7 >= 5 ? weekend : 1)).ToArray();
        return minute =>
        {
            var day = (int)(minute / Day);
            var open = (minute % Day) - opens - shifts[day];
            var lunch = 1 - (0.3 * Math.Max(0, 1 - (Math.Abs(open - 270) / 45)));
            return 4 + (heights[day] * lunch * Math.Clamp(Math.Min(open / rise, (660 - open) / 120), 0, 1));
        };
    }

    /// <summary>Rises about threefold in 30 s, at a fixed time that is not aligned with the history's steps.</summary>
    private static Func<double, double> Schedule(Random random, int days, int every, int shortest, int longest)
    {
        var (offset, length) = (Between(random, 0, every - longest - 1), Between(random, shortest, longest));
        var heights = Enumerable.Range(0, days * Day / every).Select(_ => Between(random, 14, 18)).ToArray();
        return minute => 8 + (heights[(int)(minute / every)] * Pulse((minute % every) - offset, length));
    }

    private static Func<double, double> Wander(Random random, int days, double memoryMinutes, double deviation)
    {
        var memory = Math.Exp(-1 / memoryMinutes);
        var logs = new double[(days * Day) + 1];
        for (var minute = 1; minute < logs.Length; minute++)
            logs[minute] = (memory * logs[minute - 1]) + (deviation * Math.Sqrt(1 - (memory * memory)) * Normal(random));
        return minute => 12 * Math.Exp(double.Lerp(logs[(int)minute], logs[(int)minute + 1], minute % 1));
    }

    private static Func<double, double> Bursts(Random random, int days, int perDay, Func<double, double> under)
    {
        var bursts = Enumerable.Range(0, days * perDay)
            .Select(_ => new Burst(Between(random, 0, days * Day), Between(random, 5, 45), Between(random, 8, 24)))
            .ToArray();
        return minute =>
        {
            var demand = under(minute);
            foreach (var burst in bursts)
                demand += burst.Height * Pulse(minute - burst.Start, burst.Length);
            return demand;
        };
    }

    private static Func<double, double> Disturb(Random random, int days)
    {
        var office = OfficeHours(random, days, weekend: 1);
        return Bursts(random, days, perDay: 1, minute =>
            office(minute < (days - 5) * Day ? minute : minute + 60) * (minute < (days - 2.5) * Day ? 1 : 1.5));
    }

    private static double Pulse(double minute, double length) =>
        Math.Clamp(2 * Math.Min(minute, length - minute), 0, 1);

    private static double Between(Random random, double low, double high) => double.Lerp(low, high, random.NextDouble());

    private static double Normal(Random random) =>
        Math.Sqrt(-2 * Math.Log(1 - random.NextDouble())) * Math.Cos(2 * Math.PI * random.NextDouble());

    private readonly record struct Burst(double Start, double Length, double Height);
}
