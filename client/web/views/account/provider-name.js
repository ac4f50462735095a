// The name of the OpenID Connect provider.

import { t } from '../../ui/language.js';

/** The default of `--oidc-name`. */
export const DEFAULT_PROVIDER = 'single sign-on';

/** @param {string} name */
export const providerName = (name) => (name === DEFAULT_PROVIDER ? t('single sign-on') : name);
