// Three real nodes that require logins, each under its own loopback address, so that they share no cookie.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { promisify } from 'node:util';
import { freePort, PASSWORD, until } from './server.js';

export const run = promisify(execFile);
const programs = process.env.JAM_BIN ?? 'target/debug';

export class Trio {
  dir = mkdtempSync(`${tmpdir()}/jam-trio-`);
  addresses = [];
  #children = [];
  #songs = 0;

  /** Ann becomes the operator. `flags` gets the nodes' addresses, and the index of the node. */
  async start(flags, env = {}) {
    for (const id of [1, 2, 3]) this.addresses.push(`127.0.0.${id}:${await freePort()}`);
    writeFileSync(`${this.dir}/peers`, 'a-token-that-only-nodes-know');
    writeFileSync(`${this.dir}/password`, PASSWORD);
    const shared = [
      `--peers=${this.addresses.map((address, at) => `${at + 1}=${address}`)}`,
      `--peer-token-file=${this.dir}/peers`,
      '--require-login',
      '--election-ms=400..700',
    ];
    this.nodes = this.addresses.map((address, at) => {
      const own = [`--id=${at + 1}`, `--listen=${address}`, `--data=${this.dir}/node${at}`];
      return this.spawn(`node${at}`, `${programs}/jamd`, [...own, ...shared, ...flags(this.addresses, at)], env);
    });
    const claim = `${this.dir}/node0/claim`;
    await until('the claim', () => this.nodes.every((node) => node.isRunning()) && existsSync(claim));
    await this.jam('register', 'Ann', `--invite-file=${claim}`, `--password-file=${this.dir}/password`);
  }

  /** Starts a process that ends with the nodes. */
  spawn(name, program, words, env) {
    const log = `${this.dir}/${name}.log`;
    const file = openSync(log, 'a');
    const child = spawn(program, words, { env, stdio: ['ignore', file, file] });
    const exited = once(child, 'exit');
    const output = () => readFileSync(log, 'utf8');
    const isRunning = () => {
      if (child.exitCode !== null) throw new Error(`${name} has ended: ${output()}`);
      return true;
    };
    const kill = (signal = 'SIGKILL') => Promise.all([child.kill(signal), exited]);
    this.#children.push(kill);
    return { output, isRunning, kill };
  }

  get #env() {
    return { JAM_SERVERS: this.addresses.join(), HOME: this.dir, USER: 'ann' };
  }

  async jam(...words) {
    const { stdout } = await run(`${programs}/jam`, ['--json', ...words], { env: this.#env });
    return JSON.parse(stdout.trim().split('\n').at(-1) || '{}');
  }

  /** A `jam join` with an empty cache, in the folder `name`. */
  listen(name, room, env = {}) {
    const words = ['--json', 'join', room, '--headless', '--output=virtual', `--cache-dir=${this.dir}/${name}`];
    return this.spawn(name, `${programs}/jam`, words, { ...this.#env, ...env });
  }

  /** Queues a new song, and returns its track. */
  async add(room, secs) {
    this.#songs += 1;
    const file = `${this.dir}/Song ${this.#songs}.flac`;
    await run('ffmpeg', [
      '-v',
      'error',
      '-f',
      'lavfi',
      '-i',
      `anoisesrc=d=${secs}:a=0.01:seed=${this.#songs}`,
      '-sample_fmt',
      's16',
      file,
    ]);
    await this.jam('add', room, file);
    return (await this.jam('status', room)).queue.at(-1).track;
  }

  /** Asks a node with its admin token. */
  async get(at, path) {
    const file = `${this.dir}/node${at}/admin-token`;
    const token = await until('the admin token', () => existsSync(file) && readFileSync(file, 'utf8').trim());
    return fetch(`http://${this.addresses[at]}${path}`, { headers: { authorization: `Bearer ${token}` } });
  }

  async remove() {
    await Promise.all(this.#children.map((kill) => kill()));
    rmSync(this.dir, { recursive: true, force: true });
  }
}
